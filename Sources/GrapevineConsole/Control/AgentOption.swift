// The options of all commands that ask a running agent.

extension Option {
  /// The option that names the agent to ask; `AgentSearch().path(of:)` finds its socket.
  package static let agent = Option(
    name: "--agent", placeholder: "PATH|PORT", value: .text(default: ""),
    help: "The agent to connect to: its control socket, its UDP port, or unix:DIRECTORY/NUMBER",
    defaultText: "$GRAPEVINE_AGENT, or your only running agent")

  /// The option that prints the agent's lines as they are.
  package static let agentJSON = Option(
    name: "--json", value: .flag, help: "Print the agent's JSON output, one object per line")
}
