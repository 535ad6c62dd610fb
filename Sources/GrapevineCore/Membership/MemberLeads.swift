// What membership has found out for the overlay. The node takes it after each step.

/// Links, members and addresses that the node is to act on.
struct MemberLeads: ~Copyable {
  /// Links to members that somebody suspects, to be probed.
  var doubted: SlotSet = []
  /// Members that would be good neighbours.
  var introductions: Introductions = Introductions()
  /// A contact address without a known member, to be greeted.
  var strangeContact: Endpoint?
  /// The address of an unlisted member, which is not to be contacted.
  var foreigner: Endpoint?
  /// Such members, and when each counts as a member of another cluster.
  var unlisted: [(run: UInt64, endpoint: Endpoint, reportAt: Instant)] = []
  /// The address of another living member with this node's name.
  var conflict: Endpoint?
  /// The run that had this node's name before; 0 for none.
  var formerRun: UInt64 = 0
}
