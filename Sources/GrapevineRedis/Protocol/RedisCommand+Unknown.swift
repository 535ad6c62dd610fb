// Tells the commands that an agent refuses from those that Redis does not know either. Clients probe for newer commands, and
// recognize a server without them by the words of its error.

extension RedisCommand {
  /// Returns the error of Redis 7.0 for a name that is no command of an agent; nil when Redis knows the command.
  static func fault(ofUnknown name: String) -> String? {
    guard !ofRedis.contains(name[...]) else { return nil }
    for family in ["client", "pubsub"] where name.hasPrefix(family + "|") {
      return "ERR unknown subcommand '\(name.dropFirst(family.count + 1))'. Try \(family.uppercased()) HELP."
    }
    return "ERR unknown command '\(name)'"
  }

  /// The other commands. Source: COMMAND LIST of Redis 7.0.15.
  private static let ofRedis: Set<Substring> = Set(names.split(whereSeparator: \.isWhitespace))

  private static let names: String = """
    acl append asking bgrewriteaof bgsave bitcount bitfield bitfield_ro bitop bitpos blmove blmpop blpop
    brpop brpoplpush bzmpop bzpopmax bzpopmin client|caching client|getredir client|help client|info
    client|kill client|list client|no-evict client|pause client|reply client|tracking client|trackinginfo
    client|unblock client|unpause cluster command config copy dbsize debug decr decrby del dump eval eval_ro
    evalsha evalsha_ro exists expire expireat expiretime failover fcall fcall_ro flushall flushdb function
    geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch
    geosearchstore get getbit getdel getex getrange getset hdel hexists hget hgetall hincrby hincrbyfloat
    hkeys hlen hmget hmset hrandfield hscan hset hsetnx hstrlen hvals incr incrby incrbyfloat keys lastsave
    latency lcs lindex linsert llen lmove lmpop lolwut lpop lpos lpush lpushx lrange lrem lset ltrim memory
    mget migrate module monitor move mset msetnx object persist pexpire pexpireat pexpiretime pfadd pfcount
    pfdebug pfmerge pfselftest psetex psync pttl pubsub|help randomkey readonly readwrite rename renamenx
    replconf replicaof restore restore-asking rpop rpoplpush rpush rpushx sadd save scan scard script sdiff
    sdiffstore set setbit setex setnx setrange shutdown sinter sintercard sinterstore sismember slaveof
    slowlog smembers smismember smove sort sort_ro spop srandmember srem sscan strlen substr sunion
    sunionstore swapdb sync time touch ttl type unlink wait watch xack xadd xautoclaim xclaim xdel xgroup
    xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore
    zincrby zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange
    zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore
    zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore
    """
}
