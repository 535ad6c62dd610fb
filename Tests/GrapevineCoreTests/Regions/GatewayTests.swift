import Testing

@testable import GrapevineCore

@Suite("Gateways between regions")
struct GatewayTests {
  @Test("gateways form one connected mesh, in which none has more links than there is room for")
  func mesh() {
    for count in 1...Regions.gatewayLimit {
      var reached: Set<Int> = [0]
      for gateway in 0..<count {
        let others = (0..<count).filter { Regions.areLinked(gateway, $0, of: count) }
        #expect(others.count <= Regions.bridgeLimit)
        #expect(others.allSatisfy { Regions.areLinked($0, gateway, of: count) })
        // Each has a link with one of a lower rank, which was reached before it.
        if others.contains(where: reached.contains) { reached.insert(gateway) }
      }
      #expect(reached.count == count)
    }
  }

  @Test("a quiet link announces and never joins the tree, whatever its other end says")
  func quiet() {
    var tree = TreeLinks()
    tree.linkUp(1, isShaped: false)
    tree.linkUp(2, isShaped: false)
    tree.setQuiet([1])
    #expect(!tree.isEager(1) && tree.isEager(2))
    tree.onGraft(1)
    tree.onFirst(1)
    tree.graft(1)
    tree.linkUp(1, isShaped: false)
    #expect(!tree.isEager(1) && !tree.owes(1))
    tree.setQuiet([])
    tree.onGraft(1)
    #expect(tree.isEager(1))
  }

  @Test("the value of a tag is found among others, and a tag that is only similar is none")
  func tags() throws {
    let bytes = try MemberData.encode(["region": "eu", "regions": "all", "a": ""])
    bytes.withUnsafeBytes { tags in
      #expect(MemberData.value(of: "region", in: tags)?.elementsEqual("eu".utf8) == true)
      #expect(MemberData.value(of: "a", in: tags)?.isEmpty == true)
      #expect(MemberData.value(of: "reg", in: tags) == nil)
    }
  }
}
