// Completions for shells, made from the commands' tables.

import GrapevineClient
import GrapevineConsole

/// A shell that completes commands and options.
enum Completions: String, CaseIterable {
  case bash, zsh, fish

  var script: String {
    switch self {
    case .bash: Self.bashScript
    case .zsh: Self.zshScript
    case .fish: Self.fishScript
    }
  }

  /// The kind of value that follows an option.
  private enum Kind {
    case nothing
    case words([String])
    case files
    case text
  }

  private static func kind(of option: Option) -> Kind {
    switch option.value {
    case .flag: .nothing
    case .choice(let words, _): .words(words)
    case _ where ["FILE", "DIR", "PATH", "PATH|PORT"].contains(option.placeholder): .files
    default: .text
    }
  }

  /// Commands and, where they have any, their verbs, as they are written after `grapevine`.
  private static var entries: [(words: String, table: CommandLineTable)] {
    Command.all.flatMap(\.tables).map { ($0.name, $0) }
  }

  private static let names = Command.all.map(\.name)
  private static let verbs = TuplesVerb.allCases.map(\.rawValue)
}

// bash: Bash Reference Manual, "Programmable Completion".
extension Completions {
  private static var bashScript: String {
    var cases: [String] = []
    for (words, table) in entries {
      for option in table.options {
        let place = "    '\(words) \(option.name)')"
        switch kind(of: option) {
        case .nothing: continue
        case .words(let list): cases.append("\(place) list='\(list.joined(separator: " "))' ;;")
        // Without words of ours, readline completes names of files, also those with spaces (`complete -o default`).
        case .files, .text: cases.append("\(place) return ;;")
        }
      }
    }
    let options = entries.filter { $0.0 != "help" }.map { words, table in
      "    '\(words)') list='\((table.options.map(\.name) + ["--help"]).joined(separator: " "))' ;;"
    }
    return """
      # Completions of grapevine for bash.
      _grapevine() {
        local word=${COMP_WORDS[COMP_CWORD]} last=${COMP_WORDS[COMP_CWORD-1]} list='' command=''
        COMPREPLY=()
        if ((COMP_CWORD > 1)); then command=${COMP_WORDS[1]}; fi
        if [[ $command == tuples ]] && ((COMP_CWORD > 2)); then command="tuples ${COMP_WORDS[2]}"; fi
        case "$command $last" in
      \(cases.joined(separator: "\n"))
        esac
        if [[ -z $list ]]; then
          case $command in
          '' | help) list='\(names.joined(separator: " "))' ;;
          tuples) list='\(verbs.joined(separator: " "))' ;;
      \(options.joined(separator: "\n"))
          esac
        fi
        while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -W "$list" -- "$word")
      }
      complete -o default -F _grapevine grapevine

      """
  }
}

// zsh: zshcompsys(1), `_describe` and `_arguments`.
extension Completions {
  private static var zshScript: String {
    let commands = Command.all.map { "    '\($0.name):\(zsh($0.summary))'" }.joined(separator: "\n")
    let tuples = TuplesVerb.allCases.map { "    '\($0.rawValue):\(zsh($0.meaning))'" }.joined(separator: "\n")
    let cases = entries.map { words, table in
      let options = table.options.map { option in
        let repeated = if case .list = option.value { "*" } else { "" }
        return "      '\(repeated)\(option.name)[\(zsh(option.help))]\(zshValue(option))'"
      }
      return "    '\(words)') _arguments \\\n"
        + (options + ["      '*:argument:_files' ;;"]).joined(separator: " \\\n")
    }
    return """
      #compdef grapevine
      # Completions of grapevine for zsh.
      _grapevine() {
        local -a commands=(
      \(commands)
        ) verbs=(
      \(tuples)
        )
        if ((CURRENT == 2)) || [[ $words[2] == help && CURRENT -eq 3 ]]; then
          _describe command commands
          return
        fi
        local command=$words[2]
        if [[ $command == tuples ]]; then
          if ((CURRENT == 3)); then
            _describe verb verbs
            return
          fi
          command="tuples $words[3]"
          shift words
          ((CURRENT--))
        fi
        shift words
        ((CURRENT--))
        case $command in
      \(cases.joined(separator: "\n"))
        esac
      }
      _grapevine "$@"

      """
  }

  private static func zshValue(_ option: Option) -> String {
    switch kind(of: option) {
    case .nothing: ""
    case .words(let list): ":\(zsh(option.placeholder)):(\(list.joined(separator: " ")))"
    case .files: ":\(zsh(option.placeholder)):_files"
    case .text: ":\(zsh(option.placeholder)): "
    }
  }

  /// Escapes text for single quotes, in which brackets and colons have a meaning.
  private static func zsh(_ text: String) -> String {
    text.reduce(into: "") { escaped, letter in
      switch letter {
      case "'": escaped += "'\\''"
      case "[", "]", ":", "\\": escaped += "\\\(letter)"
      default: escaped.append(letter)
      }
    }
  }
}

// fish: complete(1).
extension Completions {
  private static var fishScript: String {
    var lines = ["# Completions of grapevine for fish.", "complete -c grapevine -f"]
    for command in Command.all {
      lines.append(
        "complete -c grapevine -n __fish_use_subcommand -a \(command.name) -d \(fish(command.summary))")
    }
    for verb in TuplesVerb.allCases {
      lines.append(
        "complete -c grapevine -n \(fish(isBehind("tuples") + "; and not " + isBehind(verbs.joined(separator: " ")))) "
          + "-a \(verb.rawValue) -d \(fish(verb.meaning))")
    }
    for (words, table) in entries {
      let condition = words.split(separator: " ").map { isBehind(String($0)) }.joined(separator: "; and ")
      if table.operands.contains(where: { ["FILE", "WHAT"].contains($0.name) }) {
        lines.append("complete -c grapevine -n \(fish(condition)) -F")
      }
      for option in table.options {
        let value =
          switch kind(of: option) {
          case .nothing: ""
          case .words(let list): " -x -a \(fish(list.joined(separator: " ")))"
          case .files: " -r -F"
          case .text: " -x"
          }
        lines.append(
          "complete -c grapevine -n \(fish(condition)) -l \(option.name.dropFirst(2)) -d \(fish(option.help))\(value)"
        )
      }
    }
    return lines.joined(separator: "\n") + "\n"
  }

  private static func isBehind(_ words: String) -> String { "__fish_seen_subcommand_from \(words)" }

  /// Returns text in single quotes.
  private static func fish(_ text: String) -> String {
    var escaped = "'"
    for letter in text {
      if letter == "'" || letter == "\\" { escaped.append("\\") }
      escaped.append(letter)
    }
    return escaped + "'"
  }
}
