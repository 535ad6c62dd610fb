// From the application's tasks to a node's thread.
//
// Messages are copied into a buffer under a lock. The node's thread receives all queued messages at once, so
// that many small messages cost one wake. When the buffer is full, the caller waits: that is the
// back-pressure.

import GrapevineCore
import Synchronization

/// Values and bytes in a row, read in the order in which they were appended.
package struct StageBuffer: ~Copyable, @unchecked Sendable {
  private let memory: FixedTable<UInt8>
  @usableFromInline let base: UnsafeMutableRawPointer
  @usableFromInline var used = 0
  /// Where the next read begins; a reader may restore an earlier position.
  package var position = 0

  fileprivate init(capacity: Int) {
    memory = FixedTable(count: capacity)
    base = UnsafeMutableRawPointer(memory.pointer(at: 0))
  }

  /// Whether everything was read.
  package var isRead: Bool { position == used }

  fileprivate func hasRoom(for length: Int) -> Bool { memory.count - used >= length }

  /// Appends a value.
  @inlinable
  package mutating func append<Value: BitwiseCopyable>(_ value: Value) {
    base.storeBytes(of: value, toByteOffset: used, as: Value.self)
    used += MemoryLayout<Value>.size
  }

  /// Appends bytes. The reader must know their number.
  package mutating func append(contentsOf bytes: UnsafeRawBufferPointer) {
    if let from = bytes.baseAddress { (base + used).copyMemory(from: from, byteCount: bytes.count) }
    used += bytes.count
  }

  /// Reads a word.
  package mutating func readWord() -> UInt64 { read() }

  /// Reads a value.
  @inlinable
  package mutating func read<Value: BitwiseCopyable>(_: Value.Type = Value.self) -> Value {
    defer { position += MemoryLayout<Value>.size }
    return base.loadUnaligned(fromByteOffset: position, as: Value.self)
  }

  /// Reads bytes, which are valid until the buffer is exchanged.
  package mutating func read(count: Int) -> UnsafeRawBufferPointer {
    defer { position += count }
    return UnsafeRawBufferPointer(start: base + position, count: count)
  }
}

/// Messages on their way to a node's thread, in order, in bounded memory.
package final class Stage: Sendable {
  private struct State: ~Copyable, WaitedFor {
    var buffer: StageBuffer
    var isOpen: Bool
    var waiters = Waiters<Void>()
  }

  private let state: Mutex<State>
  private let capacity: Int

  /// Further bytes for callers that have waited. All waiting callers resume together, so a caller in a tight
  /// loop could otherwise fill each new buffer before the others run.
  private static var reserve: Int { 16 << 10 }

  /// Creates a stage of so many bytes.
  package init(capacity: Int, isOpen: Bool) {
    self.capacity = capacity
    state = Mutex(State(buffer: StageBuffer(capacity: capacity + Self.reserve), isOpen: isOpen))
  }

  /// Returns a buffer to exchange.
  package func emptyBuffer() -> StageBuffer { StageBuffer(capacity: capacity + Self.reserve) }

  /// Sets whether messages are accepted.
  package func setOpen(_ isOpen: Bool) {
    let waiting = state.withLock { state in
      state.isOpen = isOpen
      return isOpen ? [] : state.waiters.takeAll()
    }
    waiting.resumeAll()
  }

  /// The outcome for a message.
  package enum Outcome {
    /// Staged, and the only one: the node's thread must be woken.
    case first
    /// Staged after others.
    case behind
    /// Not staged: there is no room.
    case full
    /// Not staged: the stage is closed.
    case closed
  }

  /// Stages a 64-bit header and two pieces of bytes. The header must encode their lengths.
  ///
  /// The short way for small messages: other modules cannot specialise what appends a value, and a call for each value
  /// costs more than the copy.
  package func push(
    _ head: UInt64, _ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer, hasWaited: Bool = false
  ) -> Outcome {
    push(length: MemoryLayout<UInt64>.size + first.count + second.count, hasWaited: hasWaited) { buffer in
      buffer.append(head)
      if !first.isEmpty { buffer.append(contentsOf: first) }
      buffer.append(contentsOf: second)
    }
  }

  /// Stages a message of `length` bytes, which `write` appends.
  @inline(__always)
  package func push(length: Int, hasWaited: Bool = false, _ write: (inout StageBuffer) -> Void) -> Outcome {
    state.withLock { state in
      guard state.isOpen else { return .closed }
      guard hasWaited || state.waiters.isEmpty,
        state.buffer.hasRoom(for: hasWaited ? length : length + Self.reserve)
      else { return .full }
      let isFirst = state.buffer.used == 0
      write(&state.buffer)
      return isFirst ? .first : .behind
    }
  }

  /// Waits until the node's thread has received the staged bytes, or the task is cancelled.
  package nonisolated(nonsending) func waitForRoom() async {
    await state.wait(cancelled: ()) { $0.isOpen && $0.buffer.used > 0 ? nil : () }
  }

  /// Exchanges the staged bytes for a buffer that was read, and resumes waiting callers.
  ///
  /// - Returns: Whether anything was staged.
  package func exchange(_ buffer: inout StageBuffer) -> Bool {
    (buffer.used, buffer.position) = (0, 0)
    let waiting = state.withLock { state in
      if state.buffer.used > 0 { swap(&state.buffer, &buffer) }
      return state.waiters.takeAll()
    }
    waiting.resumeAll()
    return !buffer.isRead
  }
}
