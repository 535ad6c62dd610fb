// The types of `Grapevine` whose names other server libraries do not use.
//
// A scoped import exports one name. All members and conformances of the other types stay usable.

@_exported import struct Grapevine.AlarmTime
@_exported import protocol Grapevine.AlarmValue
@_exported import struct Grapevine.CodingFailure
@_exported import struct Grapevine.DirectMessage
@_exported import protocol Grapevine.GossipMessage
@_exported import class Grapevine.GossipNode
@_exported import class Grapevine.GossipRole
@_exported import enum Grapevine.JoinError
@_exported import struct Grapevine.KeyOwner
@_exported import struct Grapevine.KeyPlacement
@_exported import struct Grapevine.MemberAnswer
@_exported import struct Grapevine.MemberEvent
@_exported import struct Grapevine.MemberQuestion
@_exported import protocol Grapevine.MessageContent
@_exported import class Grapevine.MemoryStateStore
@_exported import struct Grapevine.MessageRouter
@_exported import struct Grapevine.OwnerTerm
@_exported import struct Grapevine.RoleRules
@_exported import struct Grapevine.StateError
@_exported import struct Grapevine.StateKey
@_exported import protocol Grapevine.StateStore
@_exported import class Grapevine.StoredState
@_exported import protocol Grapevine.StoredValue
@_exported import struct Grapevine.TupleChange
@_exported import struct Grapevine.TupleKey
@_exported import protocol Grapevine.TupleStorage
@_exported import struct Grapevine.TypedDirectMessage
@_exported import struct Grapevine.TypedMessages
@_exported import struct Grapevine.TypedQuestion
@_exported import enum GrapevineCore.BroadcastError
@_exported import enum GrapevineCore.DeliveryLevel
@_exported import enum GrapevineCore.DirectError
@_exported import enum GrapevineCore.DirectFailure
@_exported import enum GrapevineCore.MemberChange
@_exported import struct GrapevineCore.MemberID
@_exported import enum GrapevineCore.MemberStatus
@_exported import enum GrapevineCore.MessageOrder
@_exported import struct GrapevineCore.StableID
@_exported import enum GrapevineCore.TopicError
@_exported import enum GrapevineCore.TupleError
@_exported import enum GrapevineCore.TupleLifetime
@_exported import enum GrapevineTransport.AddressError
@_exported import class GrapevineTransport.MemoryNetwork
@_exported import enum GrapevineTransport.TransportError
