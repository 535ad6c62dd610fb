// The events of a life.

import GrapevineCore

extension LifeRun {
  /// Starts the cluster and plans all events.
  func begin() {
    for index in members.indices { after(Double(index)) { $0.start(index) } }
    for timed in plan.events {
      after(Double(timed.second)) { run in
        run.log?("\(timed.event)")
        run.happen(timed.event)
      }
    }
  }

  private func happen(_ event: LifeEvent) {
    switch event {
    case .deploy(let gap, let isKill): deploy(0, gap: gap, isKill: isKill)
    case .jobs(let count, let seconds):
      for number in 0..<count { after(Double(seconds * number) / Double(count)) { $0.runJob() } }
    case .absence(let member, let seconds, let isKill): leaveFor(seconds, member, isKill: isKill)
    case .powerCut(let network, let behind, let setAfter):
      cutPower(network: network, behind: behind, setAfter: setAfter)
    case .clock(let member, let ahead, let seconds):
      setClock(member, ahead: ahead)
      after(Double(seconds)) { $0.setClock(member, ahead: 0) }
    case .fullDisk(let member, let seconds):
      if !members[member].directory.isFull { members[member].fullSince = time }
      members[member].directory.isFull = true
      after(Double(seconds)) { $0.members[member].directory.isFull = false }
    case .settings(let count): for number in 0..<count { after(Double(number)) { $0.writeSetting() } }
    case .messages(let count): for number in 0..<count { after(Double(number)) { $0.sendMessage() } }
    case .replacement(let member): retire(member)
    case .operator(let event): happen(event)
    }
  }

  /// Restarts one member after the other, as soon as the one before is back.
  private func deploy(_ index: Int, gap: Int, isKill: Bool) {
    guard index < members.count else { return }
    guard members[index].isUp else { return deploy(index + 1, gap: gap, isKill: isKill) }
    stop(index, isKill: isKill) { run in
      run.start(index)
      run.wait(0.2, limit: 300, until: { $0.isConnected(index) }) { run in
        run.after(Double(gap) + 0.5) { $0.deploy(index + 1, gap: gap, isKill: isKill) }
      }
    }
  }

  func leaveFor(_ seconds: Int, _ member: Int, isKill: Bool) {
    // Somebody stays who knows everything.
    guard up.contains(where: { $0 != member && members[$0].hasDirectory }) else { return }
    lastDeparture = max(lastDeparture, simulation.now + Nanoseconds(seconds) * Self.second)
    stop(member, isKill: isKill) { run in run.after(Double(seconds)) { $0.start(member) } }
  }

  /// A short-lived sender: joins, says one line, leaves.
  private func runJob() {
    guard let contact = up.randomElement(using: &generator) else { return }
    jobStarts.append(time)
    lastDeparture = max(lastDeparture, simulation.now)
    let process = simulation.start(contacts: [members[contact].process])
    wait(0.05, limit: 200, until: { $0.simulation.lifecycle(of: process) == .connected }) { run in
      run.send("job", from: process)
      run.simulation.leave(process)
      run.wait(0.1, limit: 700, until: { $0.simulation.lifecycle(of: process) == .disconnected }) {
        $0.simulation.crash(process)
      }
    }
  }

  private func sendMessage() {
    guard let sender = up.randomElement(using: &generator) else { return }
    send("message", from: members[sender].process, except: sender)
  }

  private func send(_ kind: String, from process: Int, except sender: Int? = nil) {
    let text = text(kind)
    log?("process \(process) sends \(name(text)) as \(simulation.identity(of: process) ?? MemberID(0))")
    let message = OutgoingMessage(text[...]) { [unowned self] id in
      let due = members.indices.filter { $0 != sender && (isConnected($0) || members[$0].remembersMessages) }
      messages.note(text, as: id, from: sender, process: process, to: Set(due))
    }
    simulation.enqueue(message, from: process)
  }

  /// Writes or removes a setting at any member.
  private func writeSetting() {
    guard let member = up.randomElement(using: &generator) else { return }
    // A newcomer that has no map yet would write without knowing.
    guard simulation.now.since(members[member].start) > 5 * Self.second else { return }
    let (key, process) = (Self.keys[generator.below(Self.keys.count)], members[member].process)
    let seen = simulation.tuple(key, at: process)?.value
    let writers = (simulation.identity(of: process) ?? MemberID(0), members[member].removers[key] ?? [])
    if seen != nil, generator.chance(0.4) {
      guard (try? simulation.removeTuple(at: key, from: process)) != nil else { return }
      log?("member \(member) removes \(name(key)), which is \(name(seen))")
      settings.note(nil, at: key, seen: seen, by: member, writers: writers, second: time)
    } else {
      let value = text("value")
      guard let version = try? simulation.publish(value, at: key, from: process) else { return }
      log?("member \(member) writes \(name(value)) to \(name(key)), which is \(name(seen))")
      settings.note(value, at: key, seen: seen, by: member, writers: writers, second: time)
      let lag = simulation.rightTime - min(simulation.rightTime, version.clock.milliseconds)
      if !members[member].hasDirectory, .milliseconds(lag) > TupleRules().clockSkew {
        settings.noteBackdated(at: key)
      }
    }
  }

  private func name(_ bytes: [UInt8]?) -> String {
    bytes.map { String(decoding: $0, as: UTF8.self) } ?? "removed"
  }

  private func setClock(_ member: Int, ahead: Int) {
    let isRefused = .seconds(ahead) > TupleRules().clockSkew
    members[member].aheadSince = isRefused ? members[member].aheadSince ?? time : nil
    simulation.setTimeOfDay(of: members[member].process, ahead: .seconds(ahead))
  }

  private func cutPower(network: Int, behind: Int, setAfter: Int) {
    let victims = members.indices.filter { members[$0].isUp }
    guard victims.contains(where: { isConnected($0) && members[$0].hasDirectory }) else { return }
    if behind > 0 { lastDeparture = max(lastDeparture, simulation.now) }
    for index in victims { stop(index, isKill: true) }
    after(10) { run in
      if network > 0 {
        run.simulation.partition { $0 + 1 }
        run.cutOffSince = run.cutOffSince ?? run.time
      }
      for index in victims where !run.members[index].isUp {
        run.members[index].boot = run.simulation.now
        run.members[index].directory.files.cutPower()
        run.setClock(index, ahead: -behind)
        run.start(index)
        run.after(Double(setAfter + 3 * index)) { $0.setClock(index, ahead: 0) }
      }
      guard network > 0 else { return }
      run.after(Double(network)) { run in
        run.simulation.heal()
        run.cutOffSince = nil
      }
    }
  }

  /// Replaces a member for good with a new one.
  private func retire(_ member: Int) {
    let rest = up.filter { $0 != member }
    guard rest.contains(where: { members[$0].hasDirectory }), members[member].isUp else { return }
    let id = Simulation.stableID(of: members[member].process)
    stop(member, isKill: true) { run in
      run.after(40) { run in
        if let other = run.up.first { run.simulation.forget(id, from: run.members[other].process) }
        run.replace(member)
        run.start(member)
      }
    }
  }
}

extension Array {
  fileprivate func randomElement(using generator: inout Generator) -> Element? {
    isEmpty ? nil : self[generator.below(count)]
  }
}
