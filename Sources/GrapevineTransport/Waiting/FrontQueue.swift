// A queue in an array. Elements removed from its front are released at once, and their slots when these are
// the greater part.

/// A queue, for the project's own modules.
package typealias FrontQueue = _FrontQueue

/// Elements in order of insertion, each with a number by which it can be found, changed and erased.
///
/// Public for the same reason as `_FixedTable`, and no part of the library either.
public struct _FrontQueue<Element> {
  @usableFromInline var places: [Element?] = []
  @usableFromInline var first = 0
  /// The number of the element in the first slot.
  @usableFromInline var firstNumber = 0

  /// Creates an empty queue.
  @inlinable
  public init() {}

  /// How many elements wait, those that were erased among them.
  @inlinable
  public var count: Int { places.count - first }

  /// The elements that wait.
  @inlinable
  public var waiting: [Element] { places[first...].compactMap { $0 } }

  /// Makes room for so many elements.
  @inlinable
  public mutating func reserveCapacity(_ count: Int) { places.reserveCapacity(count) }

  /// Appends an element.
  ///
  /// - Returns: Its number.
  @inlinable @discardableResult
  public mutating func append(_ element: consuming Element) -> Int {
    places.append(element)
    return firstNumber + places.count - 1
  }

  /// Inserts an element at the front.
  @inlinable
  public mutating func putBack(_ element: consuming Element) {
    if first > 0 {
      first -= 1
      places[first] = element
    } else {
      places.insert(element, at: 0)
      firstNumber -= 1
    }
  }

  /// The element with a number; nil, which erases it, when there is none.
  @inlinable
  public subscript(number: Int) -> Element? {
    get { places.indices.contains(number - firstNumber) ? places[number - firstNumber] : nil }
    set {
      guard places.indices.contains(number - firstNumber) else { return }
      places[number - firstNumber] = newValue
    }
  }

  /// Removes and returns the first element that was not erased.
  @inlinable
  public mutating func popFirst() -> Element? {
    while first < places.count {
      let element = places[first].take()
      first += 1
      if first == places.count {
        firstNumber += places.count
        places.removeAll(keepingCapacity: places.capacity <= 1_024)
        first = 0
      } else if first >= 64, first * 2 >= places.count {
        places.removeFirst(first)
        firstNumber += first
        first = 0
      }
      if let element { return element }
    }
    return nil
  }
}
