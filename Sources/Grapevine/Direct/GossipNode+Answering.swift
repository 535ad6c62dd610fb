// Serves questions with a handler, so that no asker affects another.

import GrapevineCore
import GrapevineTransport

extension GossipNode {
  /// Serves requests: replies to each request with the result of a handler, until the node leaves or the task
  /// is cancelled.
  ///
  /// ```swift
  /// await node.answerQuestions { question in "you asked \(question.text)" }
  /// ```
  ///
  /// Handlers run concurrently in child tasks. When `limit` handlers are running, the node cancels any
  /// handler whose requester has failed or timed out. If a handler throws, the request fails at once: the
  /// requester finds the error's description in ``MemberAnswers/failures``, and this node reports the notice
  /// `answerFailed`.
  ///
  /// - Parameters:
  ///   - limit: The maximum number of handlers that run at once; 1 to 65,536.
  ///   - handler: Returns the reply as bytes, text or a typed value.
  public nonisolated(nonsending) func answerQuestions<Answer: MessageContent>(
    atOnce limit: Int = 64, _ handler: @escaping @Sendable (MemberQuestion) async throws -> Answer
  ) async {
    await answer(questions, atOnce: limit, question: { $0 }, handler)
  }

  /// Serves the requests of one type, like ``answerQuestions(atOnce:_:)``.
  public nonisolated(nonsending) func answerQuestions<Value: GossipMessage, Answer: MessageContent>(
    of type: Value.Type, atOnce limit: Int = 64,
    _ handler: @escaping @Sendable (TypedQuestion<Value>) async throws -> Answer
  ) async {
    await answer(questions(of: type), atOnce: limit, question: { $0.question }, handler)
  }

  /// Serves requests like ``answerQuestions(atOnce:_:)``, but on the node's thread, for the lowest latency.
  ///
  /// The handler must return within microseconds, because the node cannot do anything else meanwhile. It
  /// receives requests instead of ``questions``, except for requests of a type that has its own reader.
  ///
  /// The call returns when the node leaves, when the task is cancelled, or when a later call replaces the
  /// handler.
  public func answerQuestionsInline<Answer: MessageContent>(
    _ handler: @escaping @Sendable (MemberQuestion) throws -> Answer
  ) async {
    guard !client.hasLeft else { return }
    let (ended, end) = AsyncStream<Never>.makeStream()
    let responder: Responder = Responder(end: end) { try handler($0).encodedMessage() }
    exchange(&client.directInbox.responder, with: responder)?.end.finish()
    let waiting: Mailbox<MemberQuestion> = client.directInbox.questions.general
    while let question = waiting.take() { client.directInbox.forResponder.append(question) }
    for await _ in ended {}
    if client.directInbox.responder === responder {
      client.respond()
      client.directInbox.responder = nil
    }
  }

  /// Runs workers that answer one question after the other. A worker is added when all are busy, so that a question usually
  /// wakes one task and creates none.
  private nonisolated(nonsending) func answer<Element: Sendable, Answer: MessageContent>(
    _ questions: some AsyncSequence<Element, Never> & Sendable, atOnce limit: Int,
    question: @escaping @Sendable (Element) -> MemberQuestion,
    _ handler: @escaping @Sendable (Element) async throws -> Answer
  ) async {
    let workers: AnswerWorkers = AnswerWorkers(limit: min(max(1, limit), 1 << 16))
    await withDiscardingTaskGroup { group in
      for await demand in workers.demands {
        guard demand == .worker else {
          group.addTask { await self.dismissAbandoned(workers) }
          continue
        }
        group.addTask { [client] in
          await workers.run { worker in
            for await element in questions {
              workers.begin(question(element).call, by: worker)
              do {
                question(element).answerSoon(try await handler(element).encodedMessage())
              } catch {
                if !Task.isCancelled { client.didFailToAnswer(error) }
                question(element).fail(because: Task.isCancelled ? "the handler was cancelled" : "\(error)")
              }
              guard workers.end(by: worker) else { return }
            }
            workers.finish()
          }
        }
      }
      // No answer can be sent any more.
      group.cancelAll()
    }
  }

  /// Dismisses the workers whose answers nobody waits for, as long as all are busy.
  private func dismissAbandoned(_ workers: AnswerWorkers) async {
    while (try? await Task.sleep(for: AnswerWorkers.checkInterval)) != nil {
      let now: Instant = MonotonicClock.now()
      guard workers.dismiss(unless: { !client.hasLeft && client.driver.node.isAwaited($0, now: now) }) else {
        return
      }
    }
  }
}

/// The handler of `answerQuestionsInline`.
final class Responder {
  /// Makes that function return.
  let end: AsyncStream<Never>.Continuation
  fileprivate let answer: (MemberQuestion) throws -> EncodedMessage

  fileprivate init(
    end: AsyncStream<Never>.Continuation, answer: @escaping (MemberQuestion) throws -> EncodedMessage
  ) {
    (self.end, self.answer) = (end, answer)
  }
}

extension NodeClient {
  /// Answers the questions that wait for the responder.
  func respond() {
    for question in exchange(&directInbox.forResponder, with: []) {
      do {
        guard let answer = try directInbox.responder?.answer(question) else { continue }
        if case .mustWait = queue(answer, to: question.call) { question.answerSoon(answer) }
      } catch {
        didFailToAnswer(error)
        question.fail(because: "\(error)")
      }
    }
  }

  /// Queues an answer whose confirmation nobody waits for.
  fileprivate func queue(_ answer: EncodedMessage, to call: UInt64) -> Attempt<Void> {
    do throws(DirectError) {
      return try tryToQueue(answer, to: call)
    } catch {
      // The asker's timeout reports the other errors.
      guard case .tooLarge = error else { return .done(()) }
      let failure: Attempt<Void> = queue(failure: "the reply cannot be sent: \(error)", to: call)
      if case .done = failure { didFailToAnswer(error) }
      return failure
    }
  }

  /// Queues the reason why a question gets no answer, unless its asker has stopped waiting.
  fileprivate func queue(failure reason: String, to call: UInt64) -> Attempt<Void> {
    let queued: Attempt<Void>? = try? attempt { node, now throws(DirectError) in
      try Array(reason.utf8).withRawBytes { bytes throws(DirectError) in
        try node.fail(call, because: bytes, now: now)
      }
    }
    return queued ?? .done(())
  }

  fileprivate func tryToQueue(_ answer: EncodedMessage, to call: UInt64) throws(DirectError) -> Attempt<Void>
  {
    try attempt { node, now throws(DirectError) in
      _ = try answer.bytes.withRawBytes { bytes throws(DirectError) in
        try node.answer(call, with: bytes, isTagged: answer.isTagged, now: now)
      }
    }
  }

  /// From any thread.
  fileprivate func didFailToAnswer(_ error: any Error) {
    notices.send(Notice(.answerFailed, name: String("\(error)".prefix(200))))
  }
}

// For programs outside of the process, which know a question by its number.
extension GossipNode {
  /// Returns the number of a question; nil when its asker has stopped waiting.
  package func number(ofAwaited question: MemberQuestion) -> Int? {
    isAwaited(question) ? Int(clamping: question.call) : nil
  }

  /// Answers a question, and returns before its asker has confirmed that.
  ///
  /// - Throws: `DirectError`; `CancellationError`.
  package nonisolated(nonsending) func answer(_ number: Int, with bytes: [UInt8]) async throws {
    try await retry { try $0.tryToQueue(EncodedMessage(bytes), to: UInt64(clamping: number)) }
  }
}

extension MemberQuestion {
  /// Fails the request, and returns at once. The requester receives as much of the reason as fits into a datagram.
  package func fail(because reason: String) {
    guard let node = node.node else { return }
    Task.detached(executorPreference: node.executor) { [call] in
      try? await node.retry { $0.queue(failure: reason, to: call) }
    }
  }

  /// Hands an answer to the node's thread, which sends it when there is room. The core limits the open questions.
  fileprivate func answerSoon(_ answer: EncodedMessage) {
    guard let node = node.node else { return }
    Task.detached(executorPreference: node.executor) { [call] in
      try? await node.retry { $0.queue(answer, to: call) }
    }
  }
}

extension Notice.Kind {
  /// A handler of `answerQuestions` threw an error, or its reply could not be sent. `name` contains the
  /// error.
  ///
  /// Fix the handler. The member that sent the request receives the error instead of a reply.
  public static let answerFailed: Notice.Kind = Notice.Kind("answerFailed") { notice in
    "a request was not answered, because its handler failed: \(notice.name ?? "")"
  }
}
