// The directives for links with bottlenecks: the links, loads that fill them, and expectations.

import GrapevineCore

extension Directive {
  static let access: Directive = Directive(
    name: "access",
    parts: [
      .place("count", .count(1...Scenario.nodesLimit)), .flag("shared"), .keyword("up", .rate(1)),
      .keyword("down", .rate(1)), .keyword("queue", .size(0...1 << 30)), .keyword("delay", .anyTime),
      .keyword("jitter", .anyTime), .keyword("loss", .share), .keyword("mtu", .size(68...65_535)),
    ],
    help: "The next processes, from the first on, each live behind such a link, or all behind a shared one",
    meaning: .repeated { values, scenario in
      func bandwidth(_ name: String) -> Bandwidth? {
        let queue = values.integer("queue", or: 64_000)
        return values.has(name) ? Bandwidth(bytesPerSecond: values.integer(name), queueBytes: queue) : nil
      }
      var link = AccessLink()
      (link.up, link.down) = (bandwidth("up"), bandwidth("down"))
      (link.delay, link.jitter) = (values.time("delay") ?? 0, values.time("jitter") ?? 0)
      (link.loss, link.mtu) = (values.real("loss"), values.integer("mtu", or: .max))
      scenario.access.append(
        AccessPlan(link: link, count: values.integer("count"), isShared: values.has("shared")))
    })

  static let loads: [Directive] = [
    Directive(
      name: "send",
      parts: [.place("count", .count(1...Scenario.messagesLimit)), .keyword("size", .sizes(1...64_000_000))],
      help: "The first process broadcasts so many messages (of 1000 bytes unless said) as fast as it may",
      meaning: .moment {
        .load(.messages(count: $0.integer("count"), sizes: $0.range("size", or: 1_000...1_000)))
      }),
    Directive(
      name: "write",
      parts: [.place("count", .count(1...Scenario.messagesLimit)), .keyword("size", .size(1...64_000))],
      help: "The first process writes so many tuples (with values of 64 bytes unless said)",
      meaning: .moment { .load(.tuples(count: $0.integer("count"), bytes: $0.integer("size", or: 64))) }),
    Directive(
      name: "upload", parts: [.keyword("for", .someTime, optional: false)],
      help: "A flow like TCP's competes for the access link of the first process",
      meaning: .moment { .load(.upload($0.time("for") ?? 0)) }),
  ]

  static let pathExpectations: [Directive] = [
    rate("goodput", .goodput, "Each member received the load of 'send' and 'write' at least at this rate"),
    rate("upload", .upload, "The upload kept at least this rate meanwhile"),
    Directive(
      name: "overhead", parts: [.place("number", .decimal(0...1_000))],
      help: "The first process sent at most so many bytes, headers included, for a byte of that load",
      meaning: .expectation { ScenarioExpectation(measure: .overhead, limit: $0.real("number")) }),
    Directive(
      name: "drops", parts: [.place("share", .share)],
      help: "The queues of access links dropped at most so much meanwhile",
      meaning: .expectation { ScenarioExpectation(measure: .drops, limit: $0.real("share")) }),
    Directive(
      name: "complete", parts: [.keyword("within", .someTime, optional: false)],
      help:
        "That load was everywhere within the time from its beginning, or from the last start of a process",
      meaning: .expectation {
        ScenarioExpectation(measure: .complete, limit: 0, time: $0.time("within") ?? 0)
      }),
    most("timeouts", .timeouts, "Links to running processes that timed out"),
  ]

  private static func rate(_ name: String, _ measure: ScenarioExpectation.Measure, _ help: String)
    -> Directive
  {
    Directive(
      name: name, parts: [.place("rate", .rate(1))], help: help,
      meaning: .expectation { ScenarioExpectation(measure: measure, limit: Double($0.integer("rate"))) })
  }
}
