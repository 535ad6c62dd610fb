// `grapevine demo --http`: a cluster of real processes, and a web page with buttons that do something to them.
//
// One thread waits for the page's program and for the agents. A button's request arrives as a line of that program, and is
// answered with a line.

import GrapevineAgent
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// A cluster to play with.
final class Playground {
  private let directory: DemoDirectory
  private let program: String
  private let address: String
  private let rate: Double
  private let loss: Double
  private var agents: [PlaygroundAgent] = []
  private var page: ServedPage?
  private var chat = PlaygroundChat()
  private var news = PlaygroundNews()

  init(address: String, rate: Double, loss: Double, directory: DemoDirectory) throws(DemoFailure) {
    guard let program = Executable.path else { throw .system(call: "finding this program", error: ENOENT) }
    self.program = program
    (self.address, self.rate, self.loss) = (address, rate, loss)
    self.directory = directory
  }

  /// Runs until Ctrl-C. No process is left, whatever happens.
  func run(agents count: Int) throws(DemoFailure) -> Int32 {
    defer { end() }
    try add()
    let deadline = MonotonicClock.now() + 10_000_000_000
    while agents[0].address == nil {
      guard agents[0].isRunning, MonotonicClock.now() < deadline else {
        throw .agentEnded(0, status: "it did not start")
      }
      try turn()
    }
    let page = try openPage()
    for _ in 1..<count { try add() }
    let url: String = page.link.pageURL ?? page.link.url
    Standard.output(
      "\(count) agents run on this machine, and their page is at \(url)\nCommands reach them "
        + "with --agent \(agents[0].control)\nCtrl-C stops all of them.\n")
    while page.process.output >= 0 {
      try turn()
      if let words = chat.next(rate) { agents.filter(\.answers).randomElement()?.say(words) }
    }
    throw .page(ControlFailure("the web server has exited: \(page.waitForEnd())"))
  }

  private func openPage() throws(DemoFailure) -> ServedPage {
    do throws(ControlFailure) {
      let page = try ServedPage.start([
        "--agent", agents[0].control, "--http", address, "--playground", "--json",
      ])
      self.page = page
      return page
    } catch {
      throw .page(error)
    }
  }

  /// Waits for a moment for what the page wants and the agents print.
  private func turn() throws(DemoFailure) {
    if let signal = Signals.pending() { throw .interrupted(signal) }
    var list = ([page?.process.output ?? -1] + agents.map(\.output)).map {
      pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
    }
    _ = poll(&list, nfds_t(list.count), 50)
    for (agent, item) in zip(agents, list.dropFirst()) where item.revents != 0 {
      agent.read(news.isCounting ? { self.news.take($0, from: agent.id) } : nil)
    }
    guard let page else { return }
    for line in news.lines(of: agents) { page.process.send(line) }
    guard list[0].revents != 0 else { return }
    _ = page.process.readLines { page.process.send(answer($0)) }
  }

  private func end() {
    for agent in agents { agent.leave() }
    page?.process.closeInput()
    page?.process.signal(SIGTERM)
    let deadline = MonotonicClock.now() + 3_000_000_000
    while agents.contains(where: \.isRunning), MonotonicClock.now() < deadline {
      for agent in agents where agent.output >= 0 { agent.read() }
      _ = poll(nil, 0, 10)
    }
    for agent in agents { agent.kill() }
    page?.process.reap(waiting: true)
  }
}

// The actions of the buttons. The page's other end is Sources/WebCommand/DemoLine.swift.
extension Playground {
  private func answer(_ line: ArraySlice<UInt8>) -> [UInt8] {
    let request = (try? JSONReader.read(line)) ?? .null
    var writer = JSONWriter()
    let fault = act(request)
    writer.object { object in
      if let fault { object.field("error", fault) } else { object.field("done", true) }
      PlaygroundNews.write(agents, to: &object)
    }
    return Array(writer.bytes.dropLast())
  }

  /// Does what a button asks for; returns what is wrong, in a sentence.
  private func act(_ request: JSONValue) -> String? {
    switch request["do"]?.text {
    case "look": return nil
    // A new process has a new address, which would connect both sides.
    case let verb? where ["add", "restart"].contains(verb) && agents.contains(where: \.isAway):
      return "No member can start during a partition: heal the network first."
    case "add": return start()
    case "cut": return cut(request["members"])
    case "heal":
      for agent in agents { agent.isAway = false }
      return tellCut()
    case "put":
      let (key, value) = (request["key"]?.text ?? "", Array((request["value"]?.text ?? "").utf8))
      return agents[0].ask("tuple-put \(ControlLine.escaped(key)) \(value.count)", value: value)
    case let verb?:
      guard let agent = agents.first(where: { $0.id == request["member"]?.text }) else {
        return "This member is not part of the playground."
      }
      return act(verb, on: agent, request["text"]?.text ?? "")
    case nil: return "The request names no action."
    }
  }

  private func act(_ verb: String, on agent: PlaygroundAgent, _ text: String) -> String? {
    switch verb {
    case "restart":
      guard !agent.isRunning else { return "\(agent.name) runs." }
      return start(agent)
    case "send", "kill", "pause", "resume":
      guard agent.isRunning else { return "\(agent.name) does not run." }
    default: return "This version knows no \(quoted(verb))."
    }
    guard agent !== agents[0] || verb == "send" else {
      return "The page is connected to the cluster through \(agent.name): choose another one."
    }
    switch verb {
    case "send":
      guard !agent.isPaused else { return "\(agent.name) is paused: resume it first." }
      guard !text.isEmpty else { return "There is no text to send." }
      news.count(agent.say(text), from: agent)
    case "kill": agent.kill()
    default:
      agent.pause(verb == "pause")
      if !agent.isPaused { return tellCut() }
    }
    return nil
  }

  /// Starts one more agent.
  private func start() -> String? {
    guard agents.count < DemoCommand.playgroundLimit else {
      return "There are \(agents.count) members, which is enough for one machine."
    }
    do throws(DemoFailure) { try add() } catch { return error.text }
    return nil
  }

  private func start(_ agent: PlaygroundAgent) -> String? {
    do throws(DemoFailure) { try agent.start(program, join: agents[0].address) } catch { return error.text }
    return nil
  }

  private func add() throws(DemoFailure) {
    let agent = PlaygroundAgent(agents.count, directory: directory.path, loss: loss)
    try agent.start(program, join: agents.first?.address)
    agents.append(agent)
  }

  /// Partitions some members from the others, in both directions.
  private func cut(_ members: JSONValue?) -> String? {
    guard case .array(let ids)? = members else { return "The request names no members." }
    let away = Set(ids.compactMap(\.text))
    for agent in agents { agent.isAway = away.contains(agent.id) }
    return tellCut()
  }

  /// Sends each agent the addresses to ignore. A paused agent receives them when it resumes.
  private func tellCut() -> String? {
    let living = agents.filter(\.answers)
    let faults = living.map { agent in
      let others = living.filter { $0.isAway != agent.isAway }.compactMap(\.address)
      return agent.ask(ControlLine.line(["deaf"] + others))
    }
    return faults.compactMap { $0 }.first
  }
}

/// Messages of the agents while no button is pressed.
private struct PlaygroundChat {
  private static let words = [
    "the cellar is at 12 degrees", "harvest begins on Monday", "two barrels left", "rain from the west",
    "the press is clean",
    "somebody left the gate open", "ninety crates are ready", "tasting at noon",
  ]

  private var nextAt = MonotonicClock.now()

  /// Returns the next text when it is due.
  mutating func next(_ rate: Double) -> String? {
    let now = MonotonicClock.now()
    guard nextAt <= now else { return nil }
    nextAt = now + UInt64(1e9 / rate)
    return Self.words.randomElement()
  }
}
