import Testing

@testable import GrapevineCore

@Suite("HyParView: links that are drained before they are closed")
struct PartingLinkTests {
  /// A full view, whose neighbours all lack an eighth of the log.
  private func behind() throws -> Stage {
    var stage = try Stage()
    for _ in 0..<5 {
      try stage.add()
      stage.pass(100)
    }
    for _ in 0..<16 { try stage.world.broadcast(String(repeating: "x", count: 512), from: stage.member) }
    return stage
  }

  private func confirm(_ neighbour: Int, in stage: inout Stage) {
    stage.send(neighbour, .digest(asking: false, [.init(stage.member.id.value, floor: 16, available: 16)]))
  }

  @Test func `a displaced neighbour keeps its link until it has confirmed its backlog`() throws {
    var stage = try behind()
    try stage.add(need: .join)
    stage.answerDetours()
    stage.pass(1_000)
    #expect(stage.linked == [0, 1, 2, 3, 4, 5])
    // The five older links all carry messages, so the newest one is given up.
    confirm(5, in: &stage)
    stage.pass(300)
    #expect(stage.linked == [0, 1, 2, 3, 4])
  }

  @Test func `beyond two links that wait, one is closed, so newcomers are always accepted`() throws {
    var stage = try behind()
    for _ in 0..<4 {
      try stage.add(need: .join)
      stage.pass(300)
    }
    #expect(stage.linked.count == 7 && stage.linked.starts(with: [0, 1, 2, 3]) && stage.linked.last == 8)
  }

  @Test func `a link that waits replaces a neighbour that goes`() throws {
    var stage = try behind()
    try stage.add(need: .join)
    stage.send(0, .disconnect([]))
    confirm(4, in: &stage)
    stage.pass(1_000)
    #expect(stage.linked == [1, 2, 3, 4, 5])
  }
}
