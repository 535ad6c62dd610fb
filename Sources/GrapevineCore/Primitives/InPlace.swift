// Keeps the compiler from copying large structures.
//
// A non-mutating method receives a copy of its structure on the stack, when all members are loadable: 2 KB
// for one access to the map of tuples, several times for each message. A member of a size known only at run
// time, such as an `Any`, makes the compiler pass the address instead.

/// A structure that has a member of this type is read in place.
struct InPlace {
  private let marker: Any? = nil
}
