// An agent that is bound to an interface by name follows the interface's address. An agent that is bound to
// an address reports when the machine loses it.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// The interface of `--bind eth0:PORT`, or the one with the address of `--bind`.
struct FollowedInterface {
  /// An entry for the log.
  struct Change: Equatable {
    var level: LogLevel
    var text: String
  }

  let name: String
  /// Whether the agent was bound to the interface, and not to an address.
  let isNamed: Bool
  /// The last problem that was reported; empty when there is none.
  private var trouble = ""

  /// The polling interval. Chosen here: well below the six seconds after which others declare a member
  /// failed. It may be longer where the agent can only report the loss.
  var pause: Duration { .seconds(isNamed ? 1 : 5) }

  /// Returns nil for an agent whose address no interface can lose.
  init?(named name: String?, or bound: Endpoint) {
    guard let interface = name ?? InterfaceAddress.interface(with: bound) else { return nil }
    (self.name, isNamed) = (interface, name != nil)
  }

  /// Moves a node that has lost its address to the current address of its interface.
  mutating func follow(_ node: GossipNode) async -> Change? {
    // A node with neighbours still has its address.
    if !isNamed, await !node.neighbours.isEmpty, trouble.isEmpty { return nil }
    let bound = await node.boundEndpoint
    let present = InterfaceAddress.endpoints(of: name, port: bound.port)
    guard !present.contains(bound) else {
      return settled("\(name) has the address of this agent again, \(bound.text)", isNews: !trouble.isEmpty)
    }
    let loss = "\(name) has lost the address of this agent, \(bound.text)"
    guard isNamed else {
      return troubled(
        "\(loss): other members cannot reach it. Restart it with --bind \(name):\(bound.port), which "
          + "follows the address of \(name)")
    }
    // A link-local address has a scope.
    guard let next = present.first(where: { ($0.ipv4 == nil) == (bound.ipv4 == nil) && $0.scope == 0 }) else {
      return troubled("\(loss): other members cannot reach it until \(name) has an address")
    }
    do throws(TransportError) {
      guard try await node.move(to: next) else {
        return troubled("\(loss): restart the agent, because only --transport udp follows an interface")
      }
      return settled("the address of \(name) has changed: this agent is now at \(next.text)", isNews: true)
    } catch {
      return troubled("\(loss): \(error)")
    }
  }

  private mutating func settled(_ text: String, isNews: Bool) -> Change? {
    trouble = ""
    return isNews ? Change(level: .info, text: text) : nil
  }

  private mutating func troubled(_ text: String) -> Change? {
    guard trouble != text else { return nil }
    trouble = text
    return Change(level: .warning, text: text)
  }
}

extension Agent {
  /// Keeps the node on its interface's address, if it is bound to one, until the node has left.
  nonisolated func followInterface(_ node: GossipNode) {
    guard let bound = FollowedInterface(named: options.interface, or: node.localEndpoint) else { return }
    // Not on this thread, which a slow reader of the output may block.
    Task(executorPreference: node.executor) { [log, loop] in
      var interface = bound
      while await node.lifecycle != .destroyed {
        if let change = await interface.follow(node) {
          Task(executorPreference: loop) { log.write(change.level, change.text) }
        }
        do { try await Task.sleep(for: interface.pause) } catch { return }
      }
    }
  }
}
