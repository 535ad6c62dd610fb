// Starting and completing containers.
//
// A container's head holds its count, and a map's keys must be in bytewise order (RFC 8949 §4.2.1). Neither
// is known before the last item, so both are put right here, by moving bytes once.

extension CBOROutput {
  /// Counts the next item of the container `token`, or its single value; the caller appends it.
  @inline(__always)
  func item(_ token: Token) throws -> CBOROutput {
    guard isTop(token), top.kind != .single || top.count == 0 else { throw refusal(token) }
    top.count &+= 1
    return self
  }

  /// Begins the next pair of the map `token`; the caller appends its value.
  func pair(_ token: Token, _ key: consuming String) throws -> CBOROutput {
    let start: Int = bytes.count
    try item(token).append(key)
    if top.lastKey > 0, top.isSorted {
      top.isSorted = bytes.withUnsafeBytes {
        CBORView.order(Self.key($0, top.lastKey), Self.key($0, start)) < 0
      }
    }
    top.lastKey = start
    return self
  }

  /// Writes any value as the next item of the container `token`, under a key if that is a map.
  ///
  /// When the value throws, the item is removed, so that a type may catch the error and continue.
  func write<T: Encodable>(_ value: T, key: (any CodingKey)? = nil, in token: Token) throws {
    let (before, start, level, detachedCount) = (top, bytes.count, outer.count, detached.count)
    _ = try key.map { try pair(token, $0.stringValue) } ?? item(token)
    guard !write(special: value) else { return }
    do {
      try write(nested: value, key: key)
    } catch {
      bytes.removeSubrange(start...)
      detached.removeSubrange(detachedCount...)
      outer.removeSubrange(level...)
      top = before
      throw error
    }
  }

  @inline(never)
  private func refusal(_ token: Token) -> CodingFailure {
    if let failure { return failure }
    guard isTop(token) else {
      return CodingFailure(.misuse("a container was written to after its value was complete, or out of turn"))
    }
    return CodingFailure(.misuse("a single value was encoded twice"), path: topPath)
  }

  /// An output for a container nested in the container `token`, under `key` if that is a map.
  ///
  /// Cannot throw, so a failure is kept for later.
  func detach(_ token: Token, _ key: (any CodingKey)?) -> CBOROutput {
    let level = Int(token.level)
    guard isTop(token) else {
      fail(.misuse("a container was nested in one whose value was complete, or out of turn"))
      return CBOROutput(path: [], depth: 0)
    }
    var path = path(to: level)
    path.append(key ?? PathKey(intValue: top.count))
    let output = CBOROutput(path: path, depth: top.depth + 1, context: context)
    detached.append(Detached(key: key?.stringValue, place: bytes.count, output: output))
    top.count += 1
    return output
  }

  /// Fills in the head of the frame's value, and puts its items in order.
  func close(_ frame: Frame) throws {
    switch frame.kind {
    case .nothing where bytes.count == frame.start: append(.map, 0)
    case .nothing: break
    case .single:
      guard frame.count == 1 else {
        throw CodingFailure(.misuse("a single value was never encoded"), path: topPath)
      }
    case .array:
      try attachElements(frame)
      setHead(frame, .array)
    case .map:
      try attachPairs(frame)
      if !top.isSorted { try sortPairs(frame) }
      setHead(frame, .map)
    }
  }

  private func setHead(_ frame: Frame, _ major: CBORMajor) {
    if frame.count < 24 {
      bytes[frame.start] = major.rawValue << 5 | UInt8(frame.count)
    } else {
      let end = bytes.count
      append(major, UInt64(frame.count))
      let head = [UInt8](bytes[end...])
      bytes.removeSubrange(end...)
      bytes.replaceSubrange(frame.start...frame.start, with: head)
    }
  }
}

// MARK: - Detached containers

extension CBOROutput {
  /// Copies the elements that were encoded in outputs of their own to their places.
  private func attachElements(_ frame: Frame) throws {
    guard detached.count > frame.firstDetached else { return }
    var content: [UInt8] = []
    var copied = frame.start + 1
    for element in detached[frame.firstDetached...] {
      content.append(contentsOf: bytes[copied..<element.place])
      content.append(contentsOf: try element.output.finish())
      copied = element.place
    }
    content.append(contentsOf: bytes[copied...])
    bytes.replaceSubrange((frame.start + 1)..., with: content)
    detached.removeSubrange(frame.firstDetached...)
  }

  /// Writes the pairs that were encoded in outputs of their own.
  private func attachPairs(_ frame: Frame) throws {
    guard detached.count > frame.firstDetached else { return }
    for pair in detached[frame.firstDetached...] {
      append(pair.key ?? "")
      bytes.append(contentsOf: try pair.output.finish())
    }
    top.isSorted = false
    detached.removeSubrange(frame.firstDetached...)
  }

  /// Completes this output's value and returns its bytes.
  private func finish() throws -> [UInt8] {
    try pop()
    return bytes
  }

  // MARK: - Order

  /// The bytes of a pair, and the text of its key.
  private struct WrittenPair {
    let bytes: UnsafeRawBufferPointer
    let key: UnsafeRawBufferPointer
  }

  /// Puts the pairs of the top frame, a map, in the order of their keys; throws when two are equal.
  private func sortPairs(_ frame: Frame) throws {
    let duplicate: String? = bytes.withUnsafeMutableBytes { all in
      let content = UnsafeMutableRawBufferPointer(rebasing: all[(frame.start + 1)...])
      return withUnsafeTemporaryAllocation(byteCount: content.count, alignment: 1) { copy in
        copy.copyMemory(from: UnsafeRawBufferPointer(content))
        return withUnsafeTemporaryAllocation(of: WrittenPair.self, capacity: frame.count) { pairs in
          Self.sort(CBORView(bytes: UnsafeRawBufferPointer(copy)), pairs, into: content)
        }
      }
    }
    if let duplicate { throw CodingFailure(.duplicateKey(duplicate), path: topPath) }
  }

  /// Copies the pairs of a view in the order of their keys, and returns a key that occurs twice.
  private static func sort(
    _ view: CBORView, _ pairs: UnsafeMutableBufferPointer<WrittenPair>,
    into content: UnsafeMutableRawBufferPointer
  ) -> String? {
    var (pairs, offset): (UnsafeMutableBufferPointer<WrittenPair>, Int) = (pairs, 0)
    for index in pairs.indices {
      let end: Int = view.end(of: view.end(of: offset))
      pairs[index] = WrittenPair(
        bytes: view.slice(at: offset, count: end - offset), key: key(view.bytes, offset))
      offset = end
    }
    pairs.sort { CBORView.order($0.key, $1.key) < 0 }
    offset = 0
    for (index, pair) in pairs.enumerated() {
      guard index == 0 || CBORView.order(pairs[index - 1].key, pair.key) != 0 else {
        return String(decoding: pair.key, as: UTF8.self)
      }
      UnsafeMutableRawBufferPointer(rebasing: content[offset...]).copyMemory(from: pair.bytes)
      offset += pair.bytes.count
    }
    return nil
  }

  private static func key(_ bytes: UnsafeRawBufferPointer, _ offset: Int) -> UnsafeRawBufferPointer {
    let view = CBORView(bytes: bytes)
    guard let head = view.head(at: offset) else { return view.slice(at: 0, count: 0) }
    return view.slice(at: head.next, count: head.count)
  }
}
