// The control socket's requests with which a client answers the questions of other members.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore

extension ControlRequest {
  /// Waits for the next question whose asker still waits. A busy client asks for none, so idle clients get them.
  static func question(_ node: GossipNode, _ names: MemberNames) -> ControlRequest {
    var request: ControlRequest = ControlRequest(name: "question", usage: "question") { words, answer in
      try check(words, of: "question")
      for await question in node.questions {
        guard let number = await node.number(ofAwaited: question) else { continue }
        let label: MemberLabel? = await names.label(of: question.run)
        return try await answer.send { writer in
          end(&writer) { object in
            object.field("question", ListenPosition(run: "\(node.identity)", number: number).description)
            object.field("sender", question.run.description)
            if let name = label?.name { object.field("name", name) }
            if let address = label?.address { object.field("address", address) }
            question.payload.withUnsafeBytes { object.field("payload", payload: $0) }
          }
        }
      }
      // The client has disconnected, or the node has left.
      throw CancellationError()
    }
    request.isLong = true
    return request
  }

  /// Answers a question. It does not wait for the asker's confirmation, which a crashed asker would delay for seconds.
  static func reply(_ node: GossipNode) -> ControlRequest {
    let usage: String = "answer QUESTION LENGTH"
    return .ofBytes(
      "answer", usage: usage,
      valueLength: { words in
        guard words.count == 2, let length = UInt32(String(decoding: words[1], as: UTF8.self)) else {
          throw ControlFailure("usage: \(usage)")
        }
        var message: DirectWords = DirectWords()
        message.length = Int(length)
        return try node.checkedLength(message)
      },
      isLong: true,
      answer: { call, answer in
        guard let question = ListenPosition(String(decoding: call.words[0], as: UTF8.self)) else {
          throw ControlFailure("found \(quoted(call.words[0])), which names no question; usage: \(usage)")
        }
        do {
          guard question.run == "\(node.identity)" else { throw DirectError.notOpen }
          try await node.answer(question.number, with: call.value)
        } catch DirectError.notOpen, DirectError.unknownMember {
          throw ControlFailure(
            "the request was already answered, or its sender has stopped waiting", reason: "late")
        }
        try await end(answer) { _ in }
      })
  }
}
