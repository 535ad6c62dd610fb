// The keys in their order, so that reading a prefix costs what it returns.
//
// It is a treap (Seidel and Aragon, "Randomized search trees", Algorithmica 16, 1996) over the indices of the table, with
// priorities from a secret. Reads of prefixes build it, so a node that reads none pays nothing.

/// The two subtrees of an entry, as indices plus 1.
struct PrefixChildren: BitwiseCopyable {
  var left: UInt32
  var right: UInt32
}

/// A search tree over the first entries of a table. Reads change it, so its state is in tables.
struct TuplePrefixIndex: ~Copyable {
  /// By index plus 1. The first has the root on its left, and `covered` on its right.
  private let nodes: FixedTable<PrefixChildren>
  private let secret: UInt64

  typealias Keys = (Int) -> UnsafeRawBufferPointer

  init(capacity: Int, secret: UInt64) {
    nodes = FixedTable(count: capacity + 1)
    self.secret = secret
  }

  static func bytes(capacity: Int) -> Int { (capacity + 1) * MemoryLayout<PrefixChildren>.stride }

  /// The entries below this index are in the tree, unless they are free.
  var covered: Int {
    @inline(__always) get { Int(nodes[0].right) }
    nonmutating set { nodes[0].right = UInt32(newValue) }
  }

  func insert(_ place: Int, keys: Keys) {
    nodes[0].left = insert(UInt32(place + 1), into: nodes[0].left, keys)
  }

  func remove(_ place: Int, keys: Keys) {
    nodes[0].left = remove(UInt32(place + 1), from: nodes[0].left, keys)
  }

  /// Calls `body` with the entries whose keys begin with a prefix, in the order of their keys, until it returns false.
  ///
  /// - Parameter last: The key after which to begin; nil for the first.
  /// - Returns: Whether `body` never returned false.
  @discardableResult
  func forEach(prefix: [UInt8], after last: [UInt8]? = nil, keys: Keys, _ body: (Int) -> Bool) -> Bool {
    prefix.withUnsafeBytes { visit(nodes[0].left, $0, last, keys, body) }
  }

  private func visit(
    _ top: UInt32, _ prefix: UnsafeRawBufferPointer, _ last: [UInt8]?, _ keys: Keys, _ body: (Int) -> Bool
  ) -> Bool {
    var node: Int = Int(top)
    while node != 0 {
      let key: UnsafeRawBufferPointer = keys(node - 1)
      let order: Int = last?.lexicographicallyPrecedes(key) == false ? -1 : Self.order(of: key, to: prefix)
      if order == 0 {
        guard visit(nodes[node].left, prefix, last, keys, body), body(node - 1) else { return false }
      }
      node = Int(order > 0 ? nodes[node].left : nodes[node].right)
    }
    return true
  }

  /// Returns 0 for a key that begins with a prefix; otherwise -1 or 1 for one before or after all those.
  @inline(__always)
  private static func order(of key: UnsafeRawBufferPointer, to prefix: UnsafeRawBufferPointer) -> Int {
    for offset in 0..<min(key.count, prefix.count) where key[offset] != prefix[offset] {
      return key[offset] < prefix[offset] ? -1 : 1
    }
    return key.count < prefix.count ? -1 : 0
  }

  /// These three return the new root of a subtree.
  private func insert(_ new: UInt32, into node: UInt32, _ keys: Keys) -> UInt32 {
    guard node != 0, priority(node) >= priority(new) else {
      nodes[Int(new)] = split(node, at: new, keys)
      return new
    }
    if precedes(new, node, keys) {
      nodes[Int(node)].left = insert(new, into: nodes[Int(node)].left, keys)
    } else {
      nodes[Int(node)].right = insert(new, into: nodes[Int(node)].right, keys)
    }
    return node
  }

  private func remove(_ old: UInt32, from node: UInt32, _ keys: Keys) -> UInt32 {
    guard node != old else { return join(nodes[Int(old)].left, nodes[Int(old)].right) }
    if precedes(old, node, keys) {
      nodes[Int(node)].left = remove(old, from: nodes[Int(node)].left, keys)
    } else {
      nodes[Int(node)].right = remove(old, from: nodes[Int(node)].right, keys)
    }
    return node
  }

  private func join(_ left: UInt32, _ right: UInt32) -> UInt32 {
    guard left != 0, right != 0 else { return left | right }
    guard priority(left) >= priority(right) else {
      nodes[Int(right)].left = join(left, nodes[Int(right)].left)
      return right
    }
    nodes[Int(left)].right = join(nodes[Int(left)].right, right)
    return left
  }

  /// Divides a subtree into the keys before and after that of `pivot`.
  private func split(_ node: UInt32, at pivot: UInt32, _ keys: Keys) -> PrefixChildren {
    guard node != 0 else { return PrefixChildren(left: 0, right: 0) }
    guard precedes(node, pivot, keys) else {
      let parts = split(nodes[Int(node)].left, at: pivot, keys)
      nodes[Int(node)].left = parts.right
      return PrefixChildren(left: parts.left, right: node)
    }
    let parts = split(nodes[Int(node)].right, at: pivot, keys)
    nodes[Int(node)].right = parts.left
    return PrefixChildren(left: node, right: parts.right)
  }

  private func precedes(_ left: UInt32, _ right: UInt32, _ keys: Keys) -> Bool {
    Self.order(of: keys(Int(left) - 1), to: keys(Int(right) - 1)) < 0
  }

  private func priority(_ node: UInt32) -> UInt64 {
    var generator = Generator(seed: secret ^ UInt64(node))
    return generator.next()
  }
}
