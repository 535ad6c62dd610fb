// The reports of a command of `--on`, on their way to the log.

import Synchronization
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

struct HandlerLogTests {
  @Test func `reports that the log does not take are dropped and counted`() async {
    let log = HandlerLog(handler: "message")
    let lines = Mutex<[String]>([])
    for number in 1...300 { log.add([.output("\u{1b}\(number)")]) }
    log.finish()
    await log.forward { report in lines.withLock { $0.append(report.text) } }
    let texts = lines.withLock { $0 }
    #expect(
      texts.first == "on message: the log omits 44 runs of the command, because the log's reader was too slow"
    )
    #expect(texts.count == 257 && texts.last == "on message: \\x1b300" && log.isEmpty)
  }
}
