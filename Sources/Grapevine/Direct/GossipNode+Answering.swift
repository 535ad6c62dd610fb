// Serves questions with a handler, so that no asker affects another.

import GrapevineCore

extension GossipNode {
  /// Answers questions with the results of a handler, until the node leaves or the task is cancelled.
  ///
  /// ```swift
  /// await node.answerQuestions { question in "you asked \(question.text)" }
  /// ```
  ///
  /// Each question runs in a child task. An asker that fails or has timed out delays no other. When the handler throws, the
  /// question gets no answer, and the node gives the notice `answerFailed`.
  ///
  /// - Parameters:
  ///   - limit: The most handlers that run at a time; 1 to 65,536.
  ///   - handler: Returns bytes, text or a value.
  public nonisolated(nonsending) func answerQuestions<Answer: MessageContent>(
    atOnce limit: Int = 64, _ handler: @escaping @Sendable (MemberQuestion) async throws -> Answer
  ) async {
    await answer(questions, atOnce: limit, question: { $0 }, handler)
  }

  /// Answers the questions of one type; otherwise as ``answerQuestions(atOnce:_:)``.
  public nonisolated(nonsending) func answerQuestions<Value: GossipMessage, Answer: MessageContent>(
    of type: Value.Type, atOnce limit: Int = 64,
    _ handler: @escaping @Sendable (TypedQuestion<Value>) async throws -> Answer
  ) async {
    await answer(questions(of: type), atOnce: limit, question: { $0.question }, handler)
  }

  private nonisolated(nonsending) func answer<Element: Sendable, Answer: MessageContent>(
    _ questions: some AsyncSequence<Element, Never>, atOnce limit: Int, question: (Element) -> MemberQuestion,
    _ handler: @escaping @Sendable (Element) async throws -> Answer
  ) async {
    let (ends, didEnd) = AsyncStream<Void>.makeStream()
    let notices: Feed<Notice> = client.notices
    await withDiscardingTaskGroup { group in
      var (free, ended) = (min(max(1, limit), 1 << 16), ends.makeAsyncIterator())
      for await element in questions {
        let question: MemberQuestion = question(element)
        group.addTask {
          do {
            let answer: Answer
            do {
              // The next handler does not wait for the asker's confirmation.
              defer { didEnd.yield() }
              answer = try await handler(element)
            }
            try await question.answerIfAwaited(answer)
          } catch {
            if !Task.isCancelled { notices.send(Notice(.answerFailed, name: String("\(error)".prefix(200)))) }
          }
        }
        free -= 1
        if free == 0, await ended.next(isolation: #isolation) != nil { free = 1 }
      }
    }
  }
}

extension MemberQuestion {
  /// Answers, and throws only what is wrong with the answer.
  fileprivate nonisolated(nonsending) func answerIfAwaited(_ content: some MessageContent) async throws {
    do {
      try await answer(content)
    } catch DirectError.notOpen, DirectError.notConnected, DirectError.unknownMember, is DirectFailure {
      // The asker's timeout reports it.
    }
  }
}

extension Notice.Kind {
  /// A handler of `answerQuestions` has thrown the error `name`, or its answer cannot be sent.
  public static let answerFailed: Notice.Kind = Notice.Kind("answerFailed") { notice in
    "a question has no answer, because its handler failed: \(notice.name ?? "")"
  }
}
