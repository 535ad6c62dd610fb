// INFO and ROLE, with the fields of Redis 7.0 that health checks, `redis-cli --stat` and exporters read.

import GrapevineCore

extension RedisServer {
  /// Every agent is a master without replicas.
  func answerRole(to client: RedisClient) {
    answer(client) { reply in
      reply.array(3)
      reply.bulk("master")
      reply.integer(0)
      reply.array(0)
    }
  }

  /// Returns the sections that a request names, or all.
  func info(_ request: Request) -> String {
    let wanted: Set<String> = Set((1..<request.count).map(request.keyword))
    let isAll: Bool = wanted.isEmpty || !wanted.isDisjoint(with: ["all", "default", "everything"])
    return sections.filter { isAll || wanted.contains($0.key.lowercased()) }
      .map { (["# \($0.key)"] + $0.value + [""]).joined(separator: "\r\n") }.joined(separator: "\r\n")
  }

  private var sections: KeyValuePairs<String, [String]> {
    let (uptime, counters): (Nanoseconds, RedisCounters) = (now.since(startedAt) / 1_000_000_000, counters)
    return [
      "Server": [
        "redis_version:\(Self.version)", "server_name:grapevine", "redis_mode:standalone", "arch_bits:64",
        "uptime_in_seconds:\(uptime)", "uptime_in_days:\(uptime / 86_400)",
      ],
      "Clients": [
        "connected_clients:\(clients.count)", "maxclients:\(RedisRules.clients)", "blocked_clients:0",
      ],
      "Memory": [
        "used_memory:\(counters.memoryBytes)", "maxmemory:\(rules.memory)", "maxmemory_policy:noeviction",
      ],
      "Persistence": ["loading:0", "rdb_bgsave_in_progress:0", "aof_enabled:0", "aof_rewrite_in_progress:0"],
      "Stats": [
        "total_connections_received:\(clients.total)", "total_commands_processed:\(commandCount)",
        "rejected_connections:\(counters.connectionsRefused)",
        "total_error_replies:\(counters.commandsRefused)",
        "pubsub_channels:\(table.all(.channel).count)", "pubsub_patterns:\(table.all(.pattern).count)",
        "pubsubshard_channels:\(table.all(.shard).count)",
      ],
      "Replication": ["role:master", "connected_slaves:0"],
      "Cluster": ["cluster_enabled:0"],
      "Grapevine": [
        "grapevine_members:\(reach.members)", "grapevine_cut_off:\(reach.isCutOff ? 1 : 0)",
        "grapevine_serving:\(reach.isDown ? 0 : 1)",
      ],
      "Keyspace": [],
    ]
  }
}
