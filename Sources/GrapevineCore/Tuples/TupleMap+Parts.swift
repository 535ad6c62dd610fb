// Requests and sends the parts of long values.

extension TupleMap {
  /// The maximum number of retries in a row. Chosen here.
  private static var partAttempts: UInt8 { 12 }
  /// The maximum number of retries for a requested record. The neighbour may have a newer one by now.
  private static var recordAttempts: UInt8 { 3 }

  /// Completes, retries or abandons the fetches that are due.
  mutating func advanceParts(
    up: SlotSet, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    for index in parts.places where now >= parts.assemblies[index].deadline {
      if parts.assemblies[index].isComplete {
        finish(index, now: now, counters: &counters, into: &changes)
      } else if let turn = turnOf(index), now < turn {
        parts.assemblies[index].deadline = turn
      } else if isWorthAsking(index) {
        parts.assemblies[index].attempts.fail()
        ask(index, now: now)
      } else {
        parts.end(index)
      }
    }
    guard parts.hasLost, parts.headsWaiting == 0, !news.isKept else { return }
    parts.hasLost = false
    for slot in up { askSummary(slot, at: now) }
  }

  /// Returns until when a value of which nothing has arrived may wait behind others that do.
  private func turnOf(_ index: Int) -> Instant? {
    let assembly = parts.assemblies[index]
    let isUntouched = assembly.isAwaited || Int(assembly.missing) * TupleParts.unit >= assembly.length
    return isUntouched ? links[Int(assembly.slot)].sendsUntil : nil
  }

  /// Whether a value has retries left, and is still the latest of its key.
  private func isWorthAsking(_ index: Int) -> Bool {
    let assembly = parts.assemblies[index]
    guard !assembly.isAwaited else { return assembly.attempts.count < Self.recordAttempts }
    guard assembly.attempts.count < Self.partAttempts else { return false }
    let record = parts.record(index)
    return isNews(record, assembly.hash, at: table.find(record.key))
  }

  private func ask(_ index: Int, now: Instant) {
    let timeout = links[Int(parts.assemblies[index].slot)].partTime
    (parts.assemblies[index].owesQuestion, parts.assemblies[index].isSent) = (true, false)
    parts.assemblies[index].deadline =
      now + parts.assemblies[index].attempts.wait(timeout: timeout, limit: 16 * timeout)
  }

  /// When `advanceParts` must be called.
  var partsDeadline: Instant {
    if parts.hasLost, parts.headsWaiting == 0, !news.isKept { return Instant() }
    return parts.places.reduce(.never) { min($0, parts.assemblies[$1].deadline) }
  }

  /// Whether a request for parts, or for a queued version, is pending on a link.
  func hasPartsQuestion(_ slot: Int) -> Bool {
    parts.hasHead(slot)
      || parts.places.contains { parts.assemblies[$0].owesQuestion && Int(parts.assemblies[$0].slot) == slot }
  }

  /// Writes the requests for parts, and for the records of queued versions.
  mutating func writePartsQuestions(_ slot: Int, to writer: inout Writer, now: Instant) {
    while parts.hasHead(slot) { parts.takeHead(slot, deadline: now + links[slot].partTime) }
    for index in parts.places {
      let assembly = parts.assemblies[index]
      guard assembly.owesQuestion, Int(assembly.slot) == slot, writer.remaining >= 1 + 8 + 4 + 32 else {
        continue
      }
      parts.assemblies[index].owesQuestion = false
      if assembly.isAwaited {
        writeRecordQuestion(assembly.hash, to: &writer)
      } else {
        writePartsQuestion(index, to: &writer)
      }
    }
  }

  private func writeRecordQuestion(_ hash: UInt64, to writer: inout Writer) {
    writer.write(MessageKind.tuplesWanted)
    writer.write(UInt8(1))
    writer.write(hash)
  }

  /// Writes the request for the missing parts of a value.
  private func writePartsQuestion(_ index: Int, to writer: inout Writer) {
    let count = (Int(parts.assemblies[index].length) + TupleParts.unit - 1) / TupleParts.unit
    guard let first = (0..<count).first(where: { !parts.has($0, index) }) else { return }
    writer.write(MessageKind.partsWanted)
    writer.write(parts.assemblies[index].hash)
    writer.writeVariable(UInt64(first))
    for word in 0..<TupleParts.partsPerQuestion / 64 {
      var mask: UInt64 = 0
      for bit in 0..<64 {
        let part = first + word * 64 + bit
        if part < count, !parts.has(part, index) { mask |= 1 << UInt64(bit) }
      }
      writer.write(mask)
    }
  }

  /// Handles a neighbour's request for parts.
  mutating func onPartsWanted(_ cursor: inout Cursor, from slot: Int) throws(DecodeError) {
    var question = TuplePartsWanted()
    question.hash = try cursor.read(UInt64.self)
    question.first = UInt32(truncatingIfNeeded: try cursor.readVariable(in: 0...0xff_ffff))
    question.mask.0 = try cursor.read(UInt64.self)
    question.mask.1 = try cursor.read(UInt64.self)
    question.mask.2 = try cursor.read(UInt64.self)
    question.mask.3 = try cursor.read(UInt64.self)
    guard question.hash != 0 else { throw .outOfRange }
    parts.askers.insert(slot)
    let base = slot * TupleParts.wantedPerLink
    var target = base
    for index in base..<base + TupleParts.wantedPerLink {
      if parts.wanted[index].hash == question.hash {
        parts.wanted[index] = question
        return
      }
      if parts.wanted[index].isEmpty { target = index }
    }
    parts.wanted[target] = question
  }

  /// Returns a version's value: from the table, or as far as it was received.
  private func value(_ hash: UInt64) -> (bytes: UnsafeRawBufferPointer, assembly: Int?)? {
    if let place = table.find(hash: hash) { return (table.value(place), nil) }
    if let index = parts.find(hash) { return (parts.value(index), index) }
    return nil
  }

  private func nextPart(_ index: Int, _ assembly: Int?, limit: Int) -> Int? {
    let question = parts.wanted[index]
    for (word, mask) in [question.mask.0, question.mask.1, question.mask.2, question.mask.3].enumerated() {
      for bit in SlotSet(bits: mask) {
        let part = Int(question.first) + word * 64 + bit
        guard part * TupleParts.unit < limit else { return nil }
        if assembly.map({ parts.has(part, $0) }) ?? true { return part }
      }
    }
    return nil
  }

  /// Whether parts that a neighbour requested are ready to send.
  func hasParts(_ slot: Int) -> Bool {
    guard parts.askers.contains(slot) else { return false }
    let base = slot * TupleParts.wantedPerLink
    for index in base..<base + TupleParts.wantedPerLink where !parts.wanted[index].isEmpty {
      guard let (bytes, assembly) = value(parts.wanted[index].hash) else {
        parts.wanted[index] = TuplePartsWanted()
        continue
      }
      if nextPart(index, assembly, limit: bytes.count) != nil { return true }
    }
    return false
  }

  /// Writes parts that a neighbour requested, as many as fit.
  func writeParts(_ slot: Int, to writer: inout Writer) {
    let base = slot * TupleParts.wantedPerLink
    for index in base..<base + TupleParts.wantedPerLink where !parts.wanted[index].isEmpty {
      let hash = parts.wanted[index].hash
      guard let (bytes, assembly) = value(hash) else { continue }
      while let part = nextPart(index, assembly, limit: bytes.count) {
        let start = part * TupleParts.unit
        let end = min(start + TupleParts.unit, bytes.count)
        guard writer.remaining >= 1 + 8 + 4 + 2 + end - start else { return }
        writer.write(MessageKind.part)
        writer.write(hash)
        writer.writeVariable(UInt64(part))
        writer.writeVariable(UInt64(end - start))
        writer.write(UnsafeRawBufferPointer(rebasing: bytes[start..<end]))
        unwant(part, index)
      }
    }
  }

  private func unwant(_ part: Int, _ index: Int) {
    let bit = part - Int(parts.wanted[index].first)
    let mask = ~(UInt64(1) << UInt64(bit & 63))
    switch bit >> 6 {
    case 0: parts.wanted[index].mask.0 &= mask
    case 1: parts.wanted[index].mask.1 &= mask
    case 2: parts.wanted[index].mask.2 &= mask
    default: parts.wanted[index].mask.3 &= mask
    }
  }

  /// Handles a part of a long value.
  mutating func onPart(
    _ cursor: inout Cursor, from slot: Int, now: Instant, counters: inout Counters,
    into changes: inout ChangeBuffer
  ) throws(DecodeError) {
    let hash = try cursor.read(UInt64.self)
    let part = Int(truncatingIfNeeded: try cursor.readVariable(in: 0...0xff_ffff))
    let bytes = try cursor.readBytes(try cursor.readVariable())
    guard hash != 0, let index = parts.find(hash), Int(parts.assemblies[index].slot) == slot else { return }
    guard parts.put(part, bytes, index) else { return }
    noteProgress(of: slot, now: now)
    parts.assemblies[index].attempts.reset()
    parts.assemblies[index].deadline = now + links[slot].partTime
    if parts.assemblies[index].isComplete {
      finish(index, now: now, counters: &counters, into: &changes)
    } else if isQuestionAnswered(index, part) {
      ask(index, now: now)
    }
  }

  /// Applies a value that was received completely.
  mutating func finish(
    _ index: Int, now: Instant, counters: inout Counters, into changes: inout ChangeBuffer
  ) {
    let record = parts.record(index)
    if record.hash != parts.assemblies[index].hash {
      counters.tuplesRefusedSize &+= 1
    } else if take(record, now: now, counters: &counters, into: &changes) == .deferred {
      // There is room for its change after the next step.
      parts.assemblies[index].deadline = now
      return
    }
    parts.end(index)
  }

  /// Whether `part` is the last of a full request, and all parts of that request were received.
  private func isQuestionAnswered(_ index: Int, _ part: Int) -> Bool {
    guard part % TupleParts.partsPerQuestion == TupleParts.partsPerQuestion - 1 else { return false }
    return (part - TupleParts.partsPerQuestion + 1...part).allSatisfy { parts.has($0, index) }
  }
}
