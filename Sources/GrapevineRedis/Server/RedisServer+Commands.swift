// Which commands may run, and those of connections and transactions. Replies and errors follow Redis 7.0.

import GrapevineCore

extension RedisServer {
  /// The version of Redis that clients are to expect.
  static let version: String = "7.0.0"

  /// Runs the request that a parser has found, and returns false when it is to run again later.
  func execute(_ parser: RequestParser, of client: RedisClient) -> Bool {
    parser.withRequest { request in
      let name: String = RedisCommand.name(of: request)
      guard
        client.counts.isEmpty || !client.counts.isFull && RedisCommand(rawValue: name)?.passesCounts == true
      else {
        client.phase = .counting
        return false
      }
      guard let command = admit(name, request, of: client) else { return true }
      guard client.transaction == nil || client.isExecuting || command.endsQueueing else {
        enqueue(command, request, of: client)
        return true
      }
      if command == .publish || command == .spublish {
        let isDone: Bool = publish(request, command == .publish ? .channel : .shard, of: client)
        if isDone { commandCount += 1 }
        return isDone
      }
      commandCount += 1
      run(command, request, of: client)
      return true
    }
  }

  /// Returns a request's command, or refuses it.
  private func admit(_ name: String, _ request: Request, of client: RedisClient) -> RedisCommand? {
    // `init(rawValue:)` hashes the name.
    let command: RedisCommand? = name == "publish" ? .publish : RedisCommand(rawValue: name)
    // A web page can make a browser send commands in the body of a request (CVE-2016-10517).
    if command == nil, request.isInline,
      name == "post" || name == "host:" || request.count == 3 && request.keyword(2).hasPrefix("http/")
    {
      drop(client, "it speaks HTTP. The web page has its own port, see --http")
      return nil
    }
    guard client.loginCommands != 0 else {
      drop(client, "it has sent \(RedisRules.loginCommands) commands without the password")
      return nil
    }
    client.loginCommands? -= 1
    guard let error = fault(of: command, name, request, of: client) else { return command }
    if command == .exec { client.transaction = nil }
    refuse(
      client,
      command == .exec
        ? "EXECABORT Transaction discarded because of: \(error.hasPrefix("ERR ") ? error.dropFirst(4) : error[...])"
        : error)
    return nil
  }

  private func fault(of command: RedisCommand?, _ name: String, _ request: Request, of client: RedisClient)
    -> String?
  {
    guard command?.words.contains(request.count) ?? (name != "client" && name != "pubsub") else {
      return "ERR wrong number of arguments for '\(name)' command"
    }
    if command == nil, let error = RedisCommand.fault(ofUnknown: name) { return error }
    guard client.loginCommands == nil || command?.isOpen == true else {
      return "NOAUTH Authentication required."
    }
    guard let command else {
      return
        "NOPERM this user has no permissions to run the '\(name)' command: Grapevine only publishes and subscribes"
    }
    guard
      client.isVersion3 || client.subscriptions.count == 0 || command.isForSubscribers || client.isExecuting
    else {
      return
        "ERR Can't execute '\(name)': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in "
        + "this context"
    }
    return reach.isDown && [.publish, .spublish, .ping].contains(command) ? "CLUSTERDOWN \(downCause)" : nil
  }

  private func run(_ command: RedisCommand, _ request: Request, of client: RedisClient) {
    switch command {
    case .publish, .spublish: break
    case .subscribe, .psubscribe, .ssubscribe: command.subscriptions.map { subscribe(request, $0, client) }
    case .unsubscribe, .punsubscribe, .sunsubscribe:
      command.subscriptions.map { unsubscribe(request, $0, client) }
    case .channels, .shardChannels:
      listChannels(request, command == .channels ? .channel : .shard, for: client)
    case .subscriberCounts: countSubscribers(request, .channel, for: client)
    case .shardSubscriberCounts: countSubscribers(request, .shard, for: client)
    case .patternCount: answer(client) { $0.integer(table.all(.pattern).count) }
    case .ping: ping(request, of: client)
    case .echo: answer(client) { $0.bulk(request[1]) }
    case .hello: hello(request, of: client)
    case .auth: authenticate(request, of: client)
    case .select: select(request, of: client)
    case .info: answer(client) { [text = info(request)] in $0.verbatim(text) }
    case .quit:
      confirm(client)
      finish(client)
    case .reset: reset(client)
    case .multi, .exec, .discard: transact(command, of: client)
    case .setName: if setName(request[2], of: client) { confirm(client) }
    case .getName: answer(client) { client.name.isEmpty ? $0.null() : $0.bulk(client.name) }
    case .clientID: answer(client) { $0.integer(client.id) }
    case .setInfo, .unwatch: confirm(client)
    case .role: answerRole(to: client)
    }
  }

  private func confirm(_ client: RedisClient) { answer(client) { $0.status("OK") } }

  private func ping(_ request: Request, of client: RedisClient) {
    guard request.count <= 2 else {
      return refuse(client, "ERR wrong number of arguments for 'ping' command")
    }
    answer(client) { reply in
      guard client.isVersion3 || client.subscriptions.count == 0 else {
        reply.array(2)
        reply.bulk("pong")
        return request.count == 2 ? reply.bulk(request[1]) : reply.bulk("")
      }
      if request.count == 2 { reply.bulk(request[1]) } else { reply.status("PONG") }
    }
  }

  /// Channels belong to no database, so any of Redis' 16 will do.
  private func select(_ request: Request, of client: RedisClient) {
    guard let index = Int32(request.keyword(1)) else {
      return refuse(client, "ERR value is not an integer or out of range")
    }
    if (0..<16).contains(index) { confirm(client) } else { refuse(client, "ERR DB index is out of range") }
  }

  private func reset(_ client: RedisClient) {
    table.removeAll(of: client)
    (client.transaction, client.name, client.isVersion3) = (nil, "", false)
    clients.setStranger(rules.password != nil, client, now: now)
    answer(client) { $0.status("RESET") }
  }

  private func setName(_ name: UnsafeRawBufferPointer, of client: RedisClient) -> Bool {
    guard name.count <= 255, name.allSatisfy({ (0x21...0x7e).contains($0) }) else {
      refuse(
        client,
        "ERR Client names cannot contain spaces, newlines or special characters, or more than 255 bytes.")
      return false
    }
    client.name = String(decoding: name, as: UTF8.self)
    return true
  }
}

// The handshake.
extension RedisServer {
  private func authenticate(_ request: Request, of client: RedisClient) {
    guard request.count <= 3 else { return refuse(client, "ERR syntax error") }
    guard request.count == 3 || rules.password != nil else {
      return refuse(
        client,
        "ERR AUTH <password> called without any password configured for the default user. Remove it, or start the agent "
          + "with --redis-password")
    }
    if logIn(client, user: request.count == 3 ? request[1] : nil, request[request.count - 1]) {
      confirm(client)
    }
  }

  private func logIn(_ client: RedisClient, user: UnsafeRawBufferPointer?, _ password: UnsafeRawBufferPointer)
    -> Bool
  {
    guard rules.accepts(password), user?.elementsEqual("default".utf8) ?? true else {
      counted.loginsFailed += 1
      host.report("\(client.label) has sent a wrong password, or a user other than 'default'")
      refuse(client, "WRONGPASS invalid username-password pair or user is disabled.")
      return false
    }
    clients.setStranger(false, client, now: now)
    return true
  }

  private func hello(_ request: Request, of client: RedisClient) {
    guard let version = request.count > 1 ? Int(request.keyword(1)) : client.isVersion3 ? 3 : 2 else {
      return refuse(client, "ERR Protocol version is not an integer or out of range")
    }
    guard version == 2 || version == 3 else { return refuse(client, "NOPROTO unsupported protocol version") }
    guard applyOptions(of: request, to: client) else { return }
    client.isVersion3 = version == 3
    answer(client) { reply in
      reply.map(7)
      for text in ["server", "grapevine", "version", Self.version, "proto"] { reply.bulk(text) }
      reply.integer(version)
      reply.bulk("id")
      reply.integer(client.id)
      for text in ["mode", "standalone", "role", "master", "modules"] { reply.bulk(text) }
      reply.array(0)
    }
  }

  /// Applies AUTH and SETNAME of a HELLO, and returns false after an error.
  private func applyOptions(of request: Request, to client: RedisClient) -> Bool {
    var (index, login, name): (Int, Int?, Int?) = (2, nil, nil)
    while index < request.count {
      switch request.keyword(index) {
      case "auth" where index + 2 < request.count: (login, index) = (index + 1, index + 3)
      case "setname" where index + 1 < request.count: (name, index) = (index + 1, index + 2)
      case let option:
        refuse(client, "ERR Syntax error in HELLO option '\(option)'")
        return false
      }
    }
    if let login, !logIn(client, user: request[login], request[login + 1]) { return false }
    guard client.loginCommands == nil else {
      refuse(
        client,
        "NOAUTH HELLO must be called with the client already authenticated, or with AUTH default PASSWORD")
      return false
    }
    return name.map { setName(request[$0], of: client) } ?? true
  }
}

// Transactions.
extension RedisServer {
  private func transact(_ command: RedisCommand, of client: RedisClient) {
    guard let (count, hasFailed) = client.transaction.map({ ($0.count, $0.hasFailed) }) else {
      guard command == .multi else {
        return refuse(client, "ERR \(command.rawValue.uppercased()) without MULTI")
      }
      client.transaction = RedisClient.Transaction()
      return confirm(client)
    }
    if command == .multi { return answer(client) { $0.error("ERR MULTI calls can not be nested") } }
    guard command == .discard || hasFailed else {
      answer(client) { $0.array(count) }
      client.transaction?.messages = clients.makeOutput()
      return
    }
    client.transaction = nil
    if command == .discard { return confirm(client) }
    refuse(client, "EXECABORT Transaction discarded because of previous errors.")
  }

  /// Keeps a command for EXEC. What would be refused there is refused now, so that all messages are published or none.
  private func enqueue(_ command: RedisCommand, _ request: Request, of client: RedisClient) {
    guard command.subscriptions == nil else {
      return refuse(client, "ERR Command not allowed inside a transaction")
    }
    if command == .publish || command == .spublish,
      let fault = fault(ofPublishing: request, command == .publish ? .channel : .shard)
    {
      return refuse(client, fault)
    }
    let size: Int = (client.transaction?.commands.count ?? 0) + request.length
    guard size <= rules.request else {
      return refuse(
        client, "ERR a transaction has at most \(rules.request) bytes (--message-limit, --memory)")
    }
    guard size <= RequestParser.allowance || clients.inputBytes + request.length <= rules.input else {
      return refuse(
        client, "OOM clients use all memory for commands: send shorter transactions, or raise --memory")
    }
    reply.begin(isVersion3: false)
    reply.array(request.count)
    for index in 0..<request.count { reply.bulk(request[index]) }
    client.transaction?.commands.append(reply.bytes)
    client.transaction?.count += 1
    clients.charge(client)
    answer(client) { $0.status("QUEUED") }
  }

  /// Runs the next command of a transaction, or ends it.
  func stepTransaction(_ client: RedisClient) -> Bool {
    let limits: RequestParser.Limits = RequestParser.Limits(
      words: .max, word: .max, request: .max, room: .max)
    guard client.transaction?.commands.next(within: limits) == .request else {
      client.transaction.take()?.messages.map(client.output.take)
      return true
    }
    if (client.transaction?.commands).map({ execute($0, of: client) }) == true {
      client.transaction?.commands.consume()
    }
    return true
  }
}
