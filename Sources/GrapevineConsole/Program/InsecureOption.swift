// The option with which a command may use a network without a key.

extension Option {
  package static let insecure: Option = Option(
    name: "--insecure", value: .flag,
    help:
      "Allow network addresses without a key, so that anyone who reaches them can join and read all data. "
      + "GRAPEVINE_INSECURE=1 in the environment has the same effect")
}

extension Arguments {
  /// Whether the option or its environment variable is set.
  package var isInsecure: Bool { has("--insecure") || ControlPlace.variable("GRAPEVINE_INSECURE") == "1" }
}
