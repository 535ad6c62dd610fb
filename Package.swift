// swift-tools-version: 6.3
import PackageDescription

#if os(Linux)
  import Glibc
#endif

/// Settings of every Swift target: the cursor types of the wire code are non-escapable, which needs lifetimes.
let settings: [SwiftSetting] = [
  .enableExperimentalFeature("Lifetimes"),
  .enableUpcomingFeature("MemberImportVisibility"),
]

/// Swift packages choose how to link the library; `make lib` asks for a file of one kind.
let libraryType: Product.Library.LibraryType? =
  switch Context.environment["GRAPEVINE_LIBRARY"] {
  case "static": .static
  case "dynamic": .dynamic
  default: nil
  }

/// The name under which pkg-config knows a C library; nil where its flags are not needed.
///
/// On Linux only libraries outside the system's folders need flags, and PKG_CONFIG_PATH names the folders of those. SwiftPM
/// warns of each missing file, also in packages that use none of the libraries.
func config(_ name: String) -> String? {
  #if os(Linux)
    let folders = (Context.environment["PKG_CONFIG_PATH"] ?? "").split(separator: ":")
    return folders.contains { access("\($0)/\(name).pc", R_OK) == 0 } ? name : nil
  #else
    return name
  #endif
}

/// What the examples depend on. SwiftPM recompiles a target only when a module that it lists has changed, and an example that
/// keeps an old layout of the core's types crashes.
let library: [Target.Dependency] = ["Grapevine", "GrapevineCore"]

let package = Package(
  name: "grapevine",
  platforms: [.macOS(.v15), .iOS(.v18)],
  products: [
    .library(name: "Grapevine", type: libraryType, targets: ["Grapevine", "GrapevineServer"]),
    .library(name: "GrapevineActors", targets: ["GrapevineActors"]),
    .library(name: "GrapevineTesting", targets: ["GrapevineTesting"]),
    .library(name: "GrapevineStore", targets: ["GrapevineStore"]),
    .library(name: "GrapevinePostgres", targets: ["GrapevinePostgres"]),
    .library(name: "GrapevineSecurity", targets: ["GrapevineSecurity"]),
    .library(name: "GrapevineCompression", targets: ["GrapevineCompression"]),
    .library(name: "Pittacus", targets: ["Pittacus"]),
    .library(name: "ZGossipNode", targets: ["ZGossipNode"]),
    .library(name: "GossipPython", targets: ["GossipPython"]),
    .library(name: "ClojureGossip", targets: ["ClojureGossip"]),
    .library(name: "GrapevineBridge", targets: ["GrapevineBridge"]),
    .executable(name: "grapevine", targets: ["GrapevineCommand"]),
    .executable(name: "grapevine-web", targets: ["GrapevineWebCommand"]),
    .executable(name: "grapevine-zgossip", targets: ["GrapevineZGossipCommand"]),
    .executable(name: "grapevine-simulate", targets: ["GrapevineSimulatorCommand"]),
    .executable(name: "grapevine-bench", targets: ["GrapevineBenchmarks"]),
  ],
  targets: [
    // The library and its agent.
    .target(name: "GrapevineCore", swiftSettings: settings),
    .target(name: "GrapevinePlatform"),
    // Before glibc 2.34 all of the resolver is in libresolv, and since then a part of it.
    .target(
      name: "CGrapevineLinux", path: "Sources/C/Linux",
      linkerSettings: [.linkedLibrary("resolv", .when(platforms: [.linux]))]),
    .target(
      name: "GrapevineTransport",
      dependencies: [
        "GrapevinePlatform", "GrapevineCore",
        .target(name: "CGrapevineLinux", condition: .when(platforms: [.linux])),
      ],
      swiftSettings: settings),
    .target(
      name: "Grapevine", dependencies: ["GrapevinePlatform", "GrapevineCore", "GrapevineTransport"],
      swiftSettings: settings),
    // The same library without names that clash with those of SwiftNIO and of applications.
    .target(name: "GrapevineServer", dependencies: ["Grapevine", "GrapevineCore", "GrapevineTransport"]),
    .target(
      name: "GrapevineActors", dependencies: ["GrapevinePlatform", "Grapevine"], swiftSettings: settings),
    .target(
      name: "GrapevineTesting", dependencies: ["Grapevine", "GrapevineCore", "GrapevineTransport"],
      swiftSettings: settings),
    .systemLibrary(
      name: "CGrapevineSQLite", path: "Sources/C/SQLite", pkgConfig: config("sqlite3"),
      providers: [.apt(["libsqlite3-dev"]), .brew(["sqlite3"])]),
    .target(
      name: "GrapevineStore",
      dependencies: [
        "GrapevinePlatform", "Grapevine", "GrapevineCore", "GrapevineTransport", "CGrapevineSQLite",
        .target(name: "CGrapevineLinux", condition: .when(platforms: [.linux])),
      ],
      swiftSettings: settings
    ),
    .systemLibrary(
      name: "CGrapevinePostgres", path: "Sources/C/Postgres", pkgConfig: config("libpq"),
      providers: [.apt(["libpq-dev"]), .brew(["libpq"])]),
    .target(
      name: "GrapevinePostgres",
      dependencies: [
        "GrapevinePlatform", "Grapevine", "GrapevineCore", "GrapevineTransport", "CGrapevinePostgres",
      ],
      swiftSettings: settings),
    .systemLibrary(
      name: "CGrapevineSodium", path: "Sources/C/Sodium", pkgConfig: config("libsodium"),
      providers: [.apt(["libsodium-dev"]), .brew(["libsodium"])]),
    .systemLibrary(
      name: "CGrapevineOpenSSL", path: "Sources/C/OpenSSL", pkgConfig: config("libcrypto"),
      providers: [.apt(["libssl-dev"]), .brew(["openssl@3"])]),
    .target(name: "GrapevineText", dependencies: ["GrapevinePlatform"], swiftSettings: settings),
    .target(name: "CGrapevineLoader", path: "Sources/C/Loader"),
    // Loads the library with the first key: agents without keys are smaller.
    .target(
      name: "CGrapevineCipher", dependencies: ["CGrapevineOpenSSL", "CGrapevineLoader"],
      path: "Sources/C/Cipher"),
    .target(
      name: "GrapevineSecurity",
      dependencies: [
        "GrapevinePlatform", "GrapevineCore", "GrapevineTransport", "GrapevineText", "CGrapevineSodium",
        "CGrapevineCipher",
      ],
      swiftSettings: settings),
    // Loads libzstd with the first compression, and needs nothing of it to be built.
    .target(name: "CGrapevineZstd", dependencies: ["CGrapevineLoader"], path: "Sources/C/Zstd"),
    .target(
      name: "GrapevineCompression", dependencies: ["GrapevineCore", "CGrapevineZstd"], swiftSettings: settings
    ),
    .target(
      name: "GrapevineConsole",
      dependencies: ["GrapevinePlatform", "GrapevineCore", "GrapevineTransport", "GrapevineText"],
      swiftSettings: settings
    ),
    .target(name: "GrapevineBacklog", dependencies: ["GrapevineCore"], swiftSettings: settings),
    .target(
      name: "GrapevineRedis",
      dependencies: ["Grapevine", "GrapevineBacklog", "GrapevineCore", "GrapevineTransport"],
      swiftSettings: settings),
    // What the agent and its clients share. Neither of the two depends on the other.
    .target(
      name: "GrapevineControl",
      dependencies: [
        "GrapevinePlatform", "GrapevineConsole", "Grapevine", "GrapevineCore", "GrapevineTransport",
        "GrapevineSecurity",
      ],
      swiftSettings: settings),
    .target(
      name: "GrapevineAgent",
      dependencies: [
        "GrapevinePlatform", "GrapevineConsole", "GrapevineControl", "GrapevineRedis", "GrapevineBridge",
        "Pittacus", "Grapevine", "GrapevineBacklog", "GrapevineCore", "GrapevineTransport",
        "GrapevineSecurity",
        "GrapevineStore", "GrapevineCompression", "GrapevineDialect", "GossipPython", "ClojureGossip",
      ],
      swiftSettings: settings),
    .target(name: "CGrapevineProcess", path: "Sources/C/Process"),
    .target(
      name: "GrapevineClient",
      dependencies: [
        "GrapevinePlatform", "GrapevineConsole", "GrapevineControl", "Grapevine", "GrapevineCore",
        "GrapevineTransport", "GrapevineSecurity", "CGrapevineProcess",
      ],
      swiftSettings: settings),
    .executableTarget(
      name: "GrapevineCommand",
      dependencies: [
        "GrapevinePlatform", "GrapevineConsole", "GrapevineControl", "GrapevineAgent", "GrapevineClient",
        "GrapevineCore", "GrapevineTransport", "GrapevineSecurity",
      ],
      swiftSettings: settings),

    // The web page, in a program of its own: agents without it load no server for browsers.
    .systemLibrary(
      name: "CGrapevineMicroHTTPD", path: "Sources/C/MicroHTTPD", pkgConfig: config("libmicrohttpd"),
      providers: [.apt(["libmicrohttpd-dev"]), .brew(["libmicrohttpd"])]),
    .target(name: "CGrapevineWebPage", path: "Sources/C/WebPage", exclude: ["page"]),
    .executableTarget(
      name: "GrapevineWebCommand",
      dependencies: [
        "GrapevinePlatform", "GrapevineConsole", "GrapevineCore", "GrapevineTransport",
        "CGrapevineMicroHTTPD", "CGrapevineWebPage",
      ],
      path: "Sources/WebCommand", swiftSettings: settings),

    // The dialects: peers of other systems, and bridges to them.
    .target(
      name: "GrapevineDialect", dependencies: ["GrapevineCore"], path: "Dialects/GrapevineDialect",
      swiftSettings: settings),
    .target(
      name: "GossipPython", dependencies: ["GrapevineDialect", "GrapevineCore"],
      path: "Dialects/GossipPython", swiftSettings: settings),
    .target(
      name: "ClojureGossip", dependencies: ["GrapevineDialect", "GrapevineCore"],
      path: "Dialects/ClojureGossip", swiftSettings: settings),
    .target(
      name: "Pittacus", dependencies: ["GrapevineCore", "GrapevineDialect"], path: "Dialects/Pittacus",
      swiftSettings: settings),
    .target(name: "CGrapevinePittacus", path: "Dialects/CPittacus"),
    .target(
      name: "PittacusLibrary",
      dependencies: ["Pittacus", "GrapevineDialect", "GrapevineCore", "CGrapevinePittacus"],
      path: "Dialects/PittacusLibrary", swiftSettings: settings),
    .target(
      name: "ZGossip", dependencies: ["GrapevineCore"], path: "Dialects/ZGossip", swiftSettings: settings),
    .systemLibrary(
      name: "CGrapevineZeroMQ", path: "Dialects/CZeroMQ", pkgConfig: config("libzmq"),
      providers: [.apt(["libzmq3-dev"]), .brew(["zeromq"])]),
    .target(
      name: "ZeroMQ", dependencies: ["GrapevinePlatform", "CGrapevineZeroMQ"], path: "Dialects/ZeroMQ",
      swiftSettings: settings),
    .target(
      name: "ZGossipNode",
      dependencies: [
        "GrapevinePlatform", "ZGossip", "ZeroMQ", "Grapevine", "GrapevineTransport", "GrapevineCore",
        "GrapevineText",
      ],
      path: "Dialects/ZGossipNode", swiftSettings: settings),
    .target(
      name: "GrapevineBridge",
      dependencies: ["Grapevine", "GrapevineCore", "GrapevineTransport", "GrapevineDialect"],
      path: "Dialects/GrapevineBridge", swiftSettings: settings),
    .executableTarget(
      name: "GrapevineZGossipCommand",
      dependencies: [
        "GrapevinePlatform", "ZGossipNode", "ZGossip", "Grapevine", "GrapevineConsole", "GrapevineTransport",
        "GrapevineSecurity",
        "GrapevineCore",
      ],
      path: "Dialects/ZGossipCommand", swiftSettings: settings),

    // The laboratory: it checks and measures the rest. Agents do not load it.
    .target(name: "CGrapevineAllocations", path: "Laboratory/CAllocations"),
    .executableTarget(
      name: "GrapevineSimulatorCommand",
      dependencies: [
        "GrapevinePlatform", "GrapevineConsole", "GrapevineCore", "GrapevineTransport", "GrapevineSimulator",
      ],
      path: "Laboratory/SimulatorCommand", swiftSettings: settings),
    .target(
      name: "GrapevineSimulator", dependencies: ["GrapevinePlatform", "GrapevineCore"],
      path: "Laboratory/GrapevineSimulator",
      swiftSettings: settings),
    .executableTarget(
      name: "GrapevineBenchmarks",
      dependencies: [
        "GrapevinePlatform", "Grapevine", "GrapevineCore", "GrapevineTransport", "GrapevineSecurity",
        "GrapevineSimulator", "GrapevineActors",
        "GrapevineStore", "CGrapevineOpenSSL", "GrapevineDialect", "Pittacus", "PittacusLibrary",
        "CGrapevinePittacus",
        "CGrapevineAllocations", "ZGossipNode", "ZeroMQ",
        .target(name: "CGrapevineLinux", condition: .when(platforms: [.linux])),
      ],
      path: "Laboratory/GrapevineBenchmarks", swiftSettings: settings),

    // Programs to copy. They are built as a user's are, without the settings above.
    .executableTarget(name: "Hello", dependencies: library, path: "Examples/Hello"),
    .executableTarget(name: "Chat", dependencies: library, path: "Examples/Chat"),
    .executableTarget(name: "Services", dependencies: library, path: "Examples/Services"),
    .executableTarget(name: "Settings", dependencies: library, path: "Examples/Settings"),
    .executableTarget(
      name: "CacheServer", dependencies: library + ["GrapevineServer"], path: "Examples/CacheServer"),
    .executableTarget(name: "RateLimiter", dependencies: library, path: "Examples/RateLimiter"),
    .executableTarget(
      name: "Workers", dependencies: library + ["GrapevineActors"], path: "Examples/Workers"),
    .executableTarget(
      name: "Rooms", dependencies: library + ["GrapevineActors", "GrapevineStore"], path: "Examples/Rooms"),
    .executableTarget(
      name: "Auctions", dependencies: library + ["GrapevineActors", "GrapevineStore", "GrapevinePostgres"],
      path: "Examples/Auctions"),
    .executableTarget(name: "OwnLoop", dependencies: library, path: "Examples/OwnLoop"),

    // What the tests of several modules share; part of no product.
    // The core's tests use only TestBasics, so they compile while the library is still being optimized.
    .target(name: "CTestSetup", path: "Tests/CTestSetup"),
    .target(
      name: "TestBasics", dependencies: ["CTestSetup"], path: "Tests/TestBasics", swiftSettings: settings),
    .target(
      name: "TestSupport",
      dependencies: ["TestBasics", "GrapevineTesting", "Grapevine", "GrapevineTransport", "GrapevineCore"],
      path: "Tests/TestSupport", swiftSettings: settings),
    .testTarget(
      name: "GrapevineCoreTests", dependencies: ["TestBasics", "GrapevineCore"], swiftSettings: settings),
    .testTarget(
      name: "GrapevineTransportTests",
      dependencies: ["GrapevinePlatform", "TestSupport", "GrapevineTransport", "GrapevineCore"],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineTests",
      dependencies: ["TestSupport", "GrapevineTesting", "Grapevine", "GrapevineCore", "GrapevineTransport"],
      swiftSettings: settings),
    .testTarget(name: "CacheServerTests", dependencies: ["CacheServer", "GrapevineTesting"]),
    .testTarget(name: "RateLimiterTests", dependencies: ["RateLimiter", "Grapevine", "GrapevineTesting"]),
    .testTarget(
      name: "OwnerSimulationTests", dependencies: library + ["TestBasics"], swiftSettings: settings),
    .testTarget(
      name: "GrapevineActorsTests",
      dependencies: [
        "TestSupport", "GrapevineActors", "Grapevine", "GrapevineSecurity", "GrapevineStore",
        "GrapevinePostgres",
      ],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineStoreTests",
      dependencies: ["TestSupport", "GrapevineStore", "Grapevine", "GrapevineCore", "CGrapevineSQLite"],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineSecurityTests",
      dependencies: [
        "TestSupport", "GrapevineSecurity", "Grapevine", "GrapevineTransport", "GrapevineCore",
        "CGrapevineSodium",
      ],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineCompressionTests",
      dependencies: [
        "TestSupport", "GrapevineCompression", "Grapevine", "GrapevineCore", "GrapevineTransport",
        "GrapevineSimulator",
      ],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineSimulatorTests", dependencies: ["TestSupport", "GrapevineSimulator", "GrapevineCore"],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineConsoleTests", dependencies: ["GrapevineConsole", "GrapevineCore"],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineRedisTests",
      dependencies: ["TestSupport", "GrapevineRedis", "GrapevineBacklog", "GrapevineCore"],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineCommandTests",
      dependencies: [
        "TestSupport", "GrapevineCommand", "GrapevineConsole", "GrapevineSecurity", "GrapevineStore",
        "Grapevine", "GrapevineCore", "GrapevineTransport", "GrapevineSimulatorCommand",
        "GrapevineWebCommand", "GrapevineAgent", "GrapevineClient", "GrapevineControl", "GrapevineBacklog",
      ],
      swiftSettings: settings),
    .testTarget(
      name: "SimulatorCommandTests",
      dependencies: [
        "TestSupport", "GrapevineSimulatorCommand", "GrapevineSimulator", "GrapevineConsole", "GrapevineCore",
      ],
      swiftSettings: settings),
    .target(
      name: "DialectTestSupport", dependencies: ["TestSupport", "GrapevineDialect", "GrapevineCore"],
      path: "Tests/DialectTestSupport", swiftSettings: settings),
    .testTarget(
      name: "GossipPythonTests",
      dependencies: ["GossipPython", "GrapevineDialect", "GrapevineCore", "DialectTestSupport"],
      swiftSettings: settings),
    .testTarget(
      name: "ClojureGossipTests",
      dependencies: ["ClojureGossip", "GrapevineDialect", "GrapevineCore", "DialectTestSupport"],
      swiftSettings: settings),
    .testTarget(
      name: "GrapevineBridgeTests",
      dependencies: [
        "TestSupport", "GrapevineBridge", "Grapevine", "GossipPython", "ClojureGossip",
        "GrapevineDialect", "GrapevineTransport", "GrapevineCore",
      ],
      swiftSettings: settings),
    .testTarget(
      name: "PittacusTests",
      dependencies: [
        "GrapevinePlatform", "Pittacus", "PittacusLibrary", "CGrapevinePittacus", "GrapevineDialect",
        "GrapevineCore",
        "DialectTestSupport",
      ],
      swiftSettings: settings),
    .testTarget(
      name: "ZGossipTests", dependencies: ["ZGossip", "GrapevineCore"], swiftSettings: settings),
    .testTarget(
      name: "ZeroMQTests", dependencies: ["ZeroMQ", "DialectTestSupport"], swiftSettings: settings),
    .testTarget(
      name: "ZGossipNodeTests",
      dependencies: [
        "GrapevinePlatform", "ZGossipNode", "ZGossip", "ZeroMQ", "Grapevine",
        "GrapevineTransport",
        "GrapevineCore", "DialectTestSupport", "TestSupport",
      ],
      swiftSettings: settings),
    .testTarget(
      name: "ZGossipCommandTests",
      dependencies: [
        "GrapevineZGossipCommand", "ZGossipNode", "ZGossip", "GrapevineConsole", "GrapevineCommand",
        "TestSupport",
      ],
      swiftSettings: settings),
    .testTarget(name: "TidyTests", dependencies: ["TestSupport"], swiftSettings: settings),
    .testTarget(name: "DocumentationTests", dependencies: ["TestSupport"], swiftSettings: settings),
  ],
  swiftLanguageModes: [.v6]
)

// The benchmarks read /proc, capture packets and count glibc's allocations.
#if !os(Linux)
  package.targets.removeAll { ["GrapevineBenchmarks", "CGrapevineAllocations"].contains($0.name) }
  package.products.removeAll { $0.name == "grapevine-bench" }
#endif

/// The fuzz targets use what is internal to the modules, so only builds that are open to tests have them.
let fuzzed: [Target.Dependency] = [
  "GrapevineCore", "GrapevineSecurity", "GrapevineDialect", "GossipPython", "ClojureGossip", "Pittacus",
  "ZGossip", "Grapevine", "GrapevineActors", "GrapevineRedis",
]
if Context.environment["GRAPEVINE_FUZZ"] != nil {
  // `make fuzz` asks for its program, and builds all modules with what libFuzzer watches.
  package.targets.append(
    .executableTarget(
      name: "GrapevineFuzz", dependencies: fuzzed, path: "Laboratory/Fuzz",
      swiftSettings: settings + [.enableExperimentalFeature("Extern")],
      // GNU's gold crashes on what AddressSanitizer adds.
      linkerSettings: [.unsafeFlags(["-use-ld=lld"], .when(platforms: [.linux]))]))
} else if Context.environment["GRAPEVINE_TEST"] != nil {
  package.targets += [
    .target(
      name: "GrapevineFuzz", dependencies: fuzzed, path: "Laboratory/Fuzz", exclude: ["Main.swift"],
      swiftSettings: settings),
    .testTarget(
      name: "FuzzTests", dependencies: ["GrapevineFuzz", "GrapevineCore", "TestSupport"],
      swiftSettings: settings),
  ]
}

/// Returns the words of a variable of the environment; nil when it is not set.
func words(of variable: String) -> [String]? {
  Context.environment[variable]?.split(whereSeparator: \.isWhitespace).map(String.init)
}

/// `make test` makes building and running the tests quick. The variable names the folders of tests that were edited since the
/// first build.
if let edited = words(of: "GRAPEVINE_TEST") {
  let whole: [String] = ["-whole-module-optimization", "-disable-batch-mode", "-num-threads", "2"]
  // The code that simulates clusters is optimized: its tests then need a tenth of the time. Cross-module optimization would put
  // the bodies of small functions into the module's file, and each edit of one would compile all dependents again.
  for target in package.targets where ["GrapevineCore", "GrapevineSimulator"].contains(target.name) {
    target.swiftSettings = settings + [.unsafeFlags(["-O", "-disable-cmo"] + whole)]
  }
  // Tests spend more time in these than the optimizer does. They keep their assertions.
  let hot: [String] = [
    "Grapevine", "GrapevineTransport", "GrapevineConsole", "GrapevineRedis", "GossipPython", "TestSupport",
    "TestBasics", "TidyTests", "OwnerSimulationTests",
  ]
  let checked: [String] = ["-O", "-disable-cmo", "-assert-config", "Debug"]
  for target in package.targets where hot.contains(target.name) {
    target.swiftSettings = settings + [.unsafeFlags(checked + whole)]
  }
  // Each job of the compiler expands the macros of all suites of its module, so one job is fastest. Tests that are being edited
  // are compiled in a few batches, so that a further edit costs little. Other flags mean a full build of the target.
  for target in package.targets where target.isTest && !hot.contains(target.name) {
    let flags: [String] =
      edited.contains("Tests/\(target.name)")
      ? ["-driver-batch-size-limit", "200"] : whole + ["-no-emit-module-separately-wmo"]
    target.swiftSettings = settings + [.unsafeFlags(flags)]
  }
}

/// `make test` and `make race` name the modules of tests that they run. The package then has only what those need.
if var pending = words(of: "GRAPEVINE_ONLY") {
  // What tests start or compile against, beyond their dependencies.
  let used: [String: [String]] = [
    "GrapevineRedisTests": ["GrapevineCommand"],
    "GrapevineCommandTests": ["GrapevineZGossipCommand", "GrapevineBenchmarks"],
    "DocumentationTests": package.targets.filter { !$0.isTest }.map(\.name),
  ]
  var needed: Set<String> = []
  while let name = pending.popLast() {
    guard let target = package.targets.first(where: { $0.name == name }), needed.insert(name).inserted else {
      continue
    }
    pending += used[name] ?? []
    for dependency in target.dependencies {
      if case .byNameItem(let other, _) = dependency { pending.append(other) }
      if case .targetItem(let other, _) = dependency { pending.append(other) }
    }
  }
  package.targets.removeAll { !needed.contains($0.name) }
  package.products.removeAll { product in
    let targets: [String] =
      (product as? Product.Library)?.targets ?? (product as? Product.Executable)?.targets ?? []
    return !needed.isSuperset(of: targets)
  }
}
