// Turns between staged messages and the other writers of a node.
//
// Staged messages are passed to the core in each step, so they would take all new room before a waiting task runs.

/// Decides who gets the next room in the log.
struct WriterTurns {
  /// Whether a task found no room since the last step, and whether that step left the room to one.
  private var isWanted: Bool = false
  private var didYield: Bool = false
  /// Whether a task has used its turn, and staged messages have not had theirs.
  private var isStageDue: Bool = false

  /// Records a task's attempt to write.
  mutating func didAttempt(isRefused: Bool) {
    if isRefused { isWanted = true } else if didYield { isStageDue = true }
  }

  /// Begins a step, and returns whether staged messages may take the room.
  mutating func beginStep() -> Bool {
    (didYield, isWanted) = (isWanted && !isStageDue, false)
    return !didYield
  }

  /// Records that a staged message was accepted, or that none waits.
  mutating func didServeStage() { isStageDue = false }
}
