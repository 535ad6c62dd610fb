// Whether programs can use the library beside modules that declare the same names.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  @Suite("Package: names beside SwiftNIO")
  struct NameTests {
    private static let names = [
      "any EventLoop", "Event", "Message", "Member", "Node", "Configuration", "Topic", "Endpoint",
    ]

    /// A file that uses the names of the other module, and a node.
    private func file(_ function: String, imports: String, more: String = "") -> String {
      """
      \(imports)
      import NIOCore
      func \(function)(node: GossipNode, \(Self.names.map { "_: \($0)" }.joined(separator: ", "))) async throws {
        for await message in node.messages { print(message.text, await node.members.all.map(\\.label)) }
        \(more)
      }
      """
    }

    @Test func `GrapevineServer and scoped imports leave everyday names to other modules`() throws {
      let prefixed =
        "let _: ([GossipMember], GossipEndpoint, GossipTopic) = (await node.members.all, node.localEndpoint, "
      let files = [
        file("server", imports: "import GrapevineServer", more: prefixed + "node.topic(\"news\"))"),
        file("scoped", imports: "import class Grapevine.GossipNode"),
      ]
      #expect(try Compiler.errors(in: files) == [])
    }

    @Test func `GrapevineServer exports every public type, except those with everyday names`() throws {
      let prefixed = """
        Audience Configuration Counters Endpoint Event Lifecycle Member Members Message Messages Notice \
        Payload Topic Tuple Tuples
        """
      let lowLevel = "Instant MonotonicClock Nanoseconds"
      let declaration = /^(?:@\w+ )*public (?:\w+ )?(?:struct|class|enum|protocol|actor|typealias) ([A-Z]\w*)/
      var names: Set<Substring> = []
      for page in Page.all where page.path.contains(/^Sources\/Grapevine(Core|Transport)?\/.*\.swift$/) {
        let source = try String(contentsOf: Repository.root.appending(path: page.path), encoding: .utf8)
        let lines = source.split(separator: "\n").filter { $0.hasPrefix("public") || $0.hasPrefix("@") }
        names.formUnion(lines.compactMap { $0.firstMatch(of: declaration)?.1 })
      }
      #expect(names.contains("TupleNews") && names.contains("GossipNode"))
      let uses = names.sorted().map { "typealias Used\($0) = \($0)" }.joined(separator: "\n")
      let errors = try Compiler.errors(in: ["import GrapevineServer\n" + uses])
      let unknown = errors.compactMap { $0.firstMatch(of: /cannot find type '(\w+)'/)?.1 }
      #expect(Set(unknown) == Set((prefixed + " " + lowLevel).split(separator: " ")))
    }

    @Test func `the samples of entities and the sum of a time and a duration compile with GrapevineServer`()
      throws
    {
      for path in ["Docs/entities-and-jobs.md", "Docs/stored-state.md"] {
        let page = try #require(Page.all.first { $0.path == path })
        let program = try #require(page.program(named: "page", importing: "GrapevineServer"))
        #expect(try Compiler.errors(in: [program]) == [])
      }
      let both = "import Grapevine\nimport GrapevineServer\nlet later: AlarmTime? = .now + .seconds(1)"
      #expect(try Compiler.errors(in: [both]) == [])
    }

    @Test func `import Grapevine gives the error that the manual quotes`() throws {
      let quoted = "'Event' is ambiguous for type lookup in this context"
      let errors = try Compiler.errors(in: [file("plain", imports: "import Grapevine")])
      #expect(errors.contains { $0.hasSuffix(quoted) })
      #expect(Page.all.contains { $0.path == "Docs/in-a-swift-server.md" && $0.text.contains(quoted) })
    }
  }
#endif
