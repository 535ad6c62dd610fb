// The state of the screen of `grapevine top`: keys change it, and lines are made from it.

import GrapevineConsole

/// The page, selection, filter and order on the screen.
struct TopScreen {
  /// A page.
  enum Page { case members, details, help }

  private(set) var page = Page.members
  private(set) var order = TopOrder.trouble
  private(set) var isReversed = false
  /// The filter as typed; see `MemberRecord.contains`.
  private(set) var filter = ""
  private(set) var isTyping = false
  /// The key of the selected member. It is nil at first: the list then stays at its top, where failures appear.
  private(set) var chosen: String?
  /// The value of `--agent`, for commands that the screen suggests.
  var agent = ""

  /// The index of the first visible row, and the number of visible rows.
  private var (first, rows) = (0, 1)

  /// Returns the members that pass the filter, sorted.
  func shown(_ members: [MemberRecord]) -> [MemberRecord] {
    let words = filter.lowercased().split(separator: " ")
    let sorted = order.sorted(members.filter { $0.contains(words: words) })
    return isReversed ? sorted.reversed() : sorted
  }

  /// Returns all members as plain lines, for pipes and dumb terminals.
  static func plain(_ look: TopLook) -> [String] {
    let table = TopTable(look.members, at: look.at, width: .max)
    let members = TopOrder.trouble.sorted(look.members).map(table.line)
    return (look.head(width: .max) + [table.header] + members).map(\.text)
  }
}

// Keys.
extension TopScreen {
  /// Handles a key; returns false to quit.
  mutating func press(_ key: TopKey, _ members: [MemberRecord]) -> Bool {
    if isTyping, type(key) { return true }
    switch key {
    case .character("q"), .character("Q"): return false
    case .character("?"): turn(to: page == .help ? .members : .help)
    case .escape, .backspace: back()
    case .up, .character("k"): move(-1, members)
    case .down, .character("j"): move(1, members)
    case .pageUp: move(-rows, members)
    case .pageDown, .character(" "): move(rows, members)
    case .home, .character("g"): move(-.max, members)
    case .end, .character("G"): move(.max, members)
    default: if page == .members { arrange(key, members) }
    }
    return true
  }

  private mutating func arrange(_ key: TopKey, _ members: [MemberRecord]) {
    switch key {
    case .character("/"): isTyping = true
    case .character("s"): (order, isReversed) = (order.next, false)
    case .character("r"): isReversed.toggle()
    case .enter:
      chosen = chosen ?? shown(members).first?.key
      if chosen != nil { turn(to: .details) }
    default: break
    }
  }

  /// Edits the filter; returns false for other keys.
  private mutating func type(_ key: TopKey) -> Bool {
    switch key {
    case .character(let character): filter.append(character)
    case .backspace: _ = filter.popLast()
    case .enter: isTyping = false
    case .escape: (isTyping, filter) = (false, "")
    default: return false
    }
    return true
  }

  private mutating func turn(to next: Page) { (page, first) = (next, 0) }

  /// Closes the page; else clears the filter; else the selection.
  private mutating func back() {
    if page != .members {
      turn(to: .members)
    } else if !filter.isEmpty {
      filter = ""
    } else {
      (chosen, first) = (nil, 0)
    }
  }

  private mutating func move(_ steps: Int, _ members: [MemberRecord]) {
    guard page == .members else {
      first = max(0, first.addingReportingOverflow(steps).overflow ? .max : first + steps)
      return
    }
    let shown = shown(members)
    guard !shown.isEmpty else { return }
    // Without a selection, moving down selects the first member.
    let now = shown.firstIndex { $0.key == chosen } ?? (steps > 0 ? -1 : 0)
    let (next, isFar) = now.addingReportingOverflow(steps)
    chosen = shown[isFar ? shown.count - 1 : min(max(0, next), shown.count - 1)].key
  }
}

// Lines.
extension TopScreen {
  /// Returns as many lines as the terminal has. `silence`, the first of them, reports that the agent does not
  /// answer.
  mutating func lines(
    _ look: TopLook, _ news: [TopNews], silence: String? = nil, width: Int, height: Int
  ) -> [TopLine] {
    let room = max(0, height - (silence == nil ? 1 : 2))
    var lines: [TopLine]
    switch page {
    case .members: lines = list(look, news, width: width, height: room)
    case .details:
      lines = part(TopDetails(look, news, agent: agent).lines(of: chosen, width: width), of: room)
    case .help: lines = part(TopHelp.lines(width: width), of: room)
    }
    if let silence {
      // The snapshot is outdated.
      for index in lines.indices { lines[index].fade() }
      lines.insert(TopLine(silence, .failed), at: 0)
    }
    return Array((lines.prefix(height - 1) + [keys(of: look)]).prefix(height))
  }

  /// Divides the screen between members and events: at least half is for members.
  private mutating func list(_ look: TopLook, _ news: [TopNews], width: Int, height: Int) -> [TopLine] {
    // A low terminal shows two members instead of traffic.
    var lines = Array(look.head(width: width).prefix(height < 11 ? 2 : 4))
    let members = shown(look.members)
    let room = max(0, height - lines.count)
    let latest = news.isEmpty ? 0 : news.count + 1
    let height = min(members.count + 1, max(room - latest, (room + 1) / 2))
    rows = max(1, height - 1)
    let index = members.firstIndex { $0.key == chosen }
    if let index { first = min(max(first, index - rows + 1), index) }
    first = max(0, min(first, members.count - rows))
    let table = TopTable(look.members, at: look.at, width: width)
    let shown = members.dropFirst(first).prefix(max(0, height - 1))
    lines.append(table.header)
    for member in shown {
      lines.append(table.line(member))
      lines[lines.count - 1].isChosen = member.key == chosen
    }
    let others = min(latest, room - height)
    lines += [TopLine](repeating: TopLine(), count: max(0, room - height - others))
    guard others > 0 else { return lines }
    return lines + [TopLine()] + news.suffix(others - 1).map(\.line)
  }

  /// Returns the visible part of a long page.
  private mutating func part(_ lines: [TopLine], of room: Int) -> [TopLine] {
    rows = max(1, room)
    first = max(0, min(first, lines.count - room))
    let shown = lines.dropFirst(first).prefix(room)
    return shown + [TopLine](repeating: TopLine(), count: max(0, room - shown.count))
  }

  /// Returns the last line: the filter that is being typed, or the position and the keys.
  private func keys(of look: TopLook) -> TopLine {
    guard !isTyping else {
      return TopLine([.init(text: "Filter: \(filter)"), .init(text: "▏", style: .title)])
    }
    guard page == .members else { return TopLine("Esc goes back  q quits", .faint) }
    let count = shown(look.members).count
    let place = count > rows ? "\(first + 1)-\(first + rows) of \(count)  " : ""
    guard filter.isEmpty else {
      let text = "\(place)Only \"\(filter)\": \(count) of \(look.members.count)  Esc shows all"
      return TopLine([.init(text: text, style: .title), .init(text: "  ? help  q quits", style: .faint)])
    }
    let order = order.text + (isReversed ? ", reversed" : "")
    return TopLine("\(place)? help  q quits  / filter  s \(order)  Enter details", .faint)
  }
}

extension TopNews {
  /// A line for the screen.
  var line: TopLine {
    TopLine([
      .init(text: time + "  ", style: .faint), .init(text: text, style: isWarning ? .warning : .plain),
    ])
  }
}
