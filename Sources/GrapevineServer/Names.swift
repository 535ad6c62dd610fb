// Prefixed names for the types of `Grapevine` whose own names are common in servers.

import Grapevine

/// The members that a question is for: `Audience` of `Grapevine`.
public typealias GossipAudience = Audience

/// A message that another member broadcast: `Message` of `Grapevine`.
public typealias GossipBroadcast = Message

/// The limits and times of the protocol: `Configuration` of `Grapevine`.
public typealias GossipConfiguration = Configuration

/// The protocol's counters: `Counters` of `Grapevine`.
public typealias GossipCounters = Counters

/// An address and a port: `Endpoint` of `Grapevine`.
public typealias GossipEndpoint = Endpoint

/// An event of a node: `Event` of `Grapevine`.
public typealias GossipEvent = Event

/// The lifecycle state of a node: `Lifecycle` of `Grapevine`.
public typealias GossipLifecycle = Lifecycle

/// A member, as a node knows it: `Member` of `Grapevine`.
public typealias GossipMember = Member

/// The members that a node knows: `Members` of `Grapevine`.
public typealias GossipMembers = Members

/// The broadcasts that a node receives: `Messages` of `Grapevine`.
public typealias GossipMessages = Messages

/// A problem that a person should solve: `Notice` of `Grapevine`.
public typealias GossipNotice = Notice

/// The bytes of a message: `Payload` of `Grapevine`.
public typealias GossipPayload = Payload

/// A topic as one node uses it: `Topic` of `Grapevine`.
public typealias GossipTopic = Topic

/// A key with its value: `Tuple` of `Grapevine`.
public typealias GossipTuple = Tuple

/// The shared map of tuples: `Tuples` of `Grapevine`.
public typealias GossipTuples = Tuples

/// Returns a later time. A scoped import exports no operator.
@_disfavoredOverload
public func + (time: AlarmTime, duration: Duration) -> AlarmTime { time + duration }
