// What is wrong, in sentences, with the members concerned and the next step.

import { command } from "./commands.js";
import { median } from "./figures.js";
import { SETTLED, spread, strangers, told } from "./story.js";
import { ago, clock, count, duration, moment, names, number, quoted, roundTrip, silence } from "./words.js";

/** Counters of the watched agent that tell of trouble when they grow; for one, and for several. */
const COUNTERS = {
  receiveDrops: "[datagram was|datagrams were] dropped because the receive buffer was full: raise net.core.rmem_max",
  deferred: "[time|times] a neighbour or a program here did not keep up",
  messagesLost: "[message was|messages were] lost: no neighbour still retained [it|them]; the agent's log names the sender",
  missed: "[message was|messages were] missed by a program that reads too slowly",
  unread: "[message was|messages were] dropped because no program here reads messages",
  orderGaps: "ordered [message was|messages were] delivered while an earlier one was missing",
  droppedMalformed: "[datagram was|datagrams were] malformed: another program may be sending to this port",
  droppedChecksum: "[datagram was|datagrams were] corrupted, or came from a cluster with a different name",
  tuplesRefusedClock: "[tuple was|tuples were] refused: a member's clock is wrong",
  tuplesRefusedFull: "[tuple was|tuples were] refused: the map is full",
  membersRefused: "[member was|members were] refused: the member list is full",
  snapshotFailures: "[time|times] the data directory could not be written",
  linesDropped: "[line|lines] of the agent's output could not be written to disk",
};

const WAITING = {
  messagesForNeighbours: "[message is|messages are] queued for slow neighbours",
  messagesToConfirm: "direct [message is|messages are] waiting for acknowledgement",
  largeMessages: "large [message is|messages are] being transferred",
  messagesForOthers: "ordered [message is|messages are] waiting for earlier messages",
};

const amount = (value, text) => `${number(value)} ${text.replace(/\[(.*?)\|(.*?)\]/g, value === 1 ? "$1" : "$2")}`;

const MINUTE = 60_000;

/** How far a moment of the past may be from the next count to be known, in milliseconds. */
const KNOWN = 15_000;

/** Failures that follow each other within this time belong together, in milliseconds. */
const TOGETHER = 5000;

/** The server counts every ten seconds at least. An agent that did not answer for longer was stopped; in milliseconds. */
const STOPPED = 12_000;

/** Messages that may be lost on the way before it is told: some always are. */
const LOSS = { share: 0.02, count: 10 };

/**
 * Entries `{level, text, detail, members, status, next, command}`, the worst first; empty if all is well. `status` is set if
 * all members in this state are meant.
 */
export function troubles(cluster) {
  const { counters, time } = cluster;
  if (time !== null && !counters.some((entry) => Math.abs(entry.time - time) < KNOWN)) {
    return [{ level: "left", text: "No data for this time: the page's server was not running." }];
  }
  const kinds = [lost, silent, failures, ended, disputed, unknown, suspects, slow, distances, backlog, growth, losses];
  return [...kinds, syncing, health, unlinked, alone].flatMap((find) => find(cluster));
}

function lost({ lostSince, time }) {
  if (lostSince === null || time !== null) return [];
  const text = `No data since ${clock(lostSince)}: the page's server is not responding.`;
  const next = "The server runs on the agent's machine. Check there that both are running:";
  return [{ level: "failed", text, next, command: "grapevine info" }];
}

function silent(cluster) {
  const { silentSince, time } = cluster;
  if (silentSince === null || time !== null) return [];
  const text = `${silence(silentSince)}. The page shows the last known state.`;
  return [{ level: "failed", text, next: "On its machine, check that it is running:", command: command(cluster, "info") }];
}

/** Failed members in groups: a failure belongs to the one before if little time lies between them. */
export function groups(cluster) {
  const failed = cluster.shown().filter((member) => member.shown === "failed");
  const time = (member) => cluster.since(member) ?? 0;
  const list = [];
  for (const member of failed.sort((one, other) => time(one) - time(other))) {
    const group = list.at(-1);
    if (group && time(member) - time(group.at(-1)) < TOGETHER) group.push(member);
    else list.push([member]);
  }
  return list.reverse();
}

/** Members that fail together are more often cut off than dead. */
function failures(cluster) {
  const [together, single] = [[], []];
  for (const group of groups(cluster)) (group.length > 2 ? together : single).push(group);
  const others = single.flat();
  const entries = together.map((group) => cut(cluster, group));
  if (others.length > 0) entries.push(others.length === 1 ? crash(cluster, others[0]) : crashes(cluster, others));
  return entries;
}

/** In a playground the page knows whether processes run. Elsewhere it says what is likely. */
function cut(cluster, group) {
  const [first, last] = [group[0], group.at(-1)].map((member) => cluster.since(member));
  const span = last - first < 1000 ? "at the same time" : `within ${duration(last - first)}`;
  const text = `${number(group.length)} members failed ${span}, at ${moment(last, cluster.now())}: ${names(group)}.`;
  const isBeyond = group.every((member) => cluster.look(member) === "beyond");
  const detail = isBeyond
    ? `They are still running, on the other side of a partition. ${sides(cluster)}`
    : "This is probably a network partition: they may still be running, and consider this side failed.";
  const next = "On one of their machines, check which members are alive:";
  const step = cluster.isPlayground() ? { next: isBeyond ? "Press Heal." : "" } : { next, command: "grapevine members" };
  return { level: "failed", text, detail, members: group, status: "failed", ...step };
}

/** The two halves of a cluster, as each sees itself. */
function sides(cluster) {
  const { viewer, states } = cluster.side;
  const amount = (list, status) => list.filter((one) => one === status).length;
  const say = (member, list) =>
    `${names([member])} sees ${amount(list, "alive")} alive and ${amount(list, "failed")} failed`;
  const self = cluster.shown().find((member) => member.isSelf);
  return `${say(self, cluster.shown().map((member) => member.shown))}. ${say(viewer, [...states.values()])}.`;
}

function crash(cluster, member) {
  const since = cluster.since(member);
  const when = since ? ` (failed at ${moment(since, cluster.now())})` : "";
  const text = `${quoted(member.name)} is not responding${when}: it has crashed or is partitioned.`;
  return { level: "failed", text, detail: spread(cluster, member), members: [member], ...again(cluster, [member]) };
}

function crashes(cluster, list) {
  const text = `${number(list.length)} members are not responding: ${names(list)}. They have crashed or are partitioned.`;
  return { level: "failed", text, members: list, status: "failed", ...again(cluster, list) };
}

/** The next step where members are gone: in a playground a button, else an agent to start, or a member to forget. */
function again(cluster, list) {
  const [its, them] = list.length === 1 ? ["its agent", "it"] : ["their agents", "them"];
  if (cluster.isPlayground()) return { next: `Select ${list.length === 1 ? "it" : "one of them"} and press Restart.` };
  const next = `Restart ${its}. To remove ${them} from the member list permanently:`;
  return { next, command: command(cluster, "forget", list.slice(0, 5)) };
}

/** A playground tells when a process ends. The others only notice when it does not answer. */
function ended(cluster) {
  const list = cluster.shown().filter((member) => cluster.hasEnded(member) && ["alive", "suspect"].includes(member.shown));
  if (list.length === 0) return [];
  const head = list.length === 1 ? `The process of ${names(list)} has` : `The processes of ${names(list)} have`;
  const text = `${head} exited. The other members have not detected the failure yet.`;
  return [{ level: "failed", text, members: list }];
}

/** Members that others take for failed and the watched agent does not, or the other way round. */
function disputed(cluster) {
  const failed = told(cluster, cluster.shownLinks, cluster.time);
  const links = (cluster.shownLinks?.list ?? []).filter((link) => !link.isOld);
  const linked = (member) => links.filter((link) => link.a === member || link.b === member);
  const list = cluster.shown().flatMap((member) => {
    const { viewers = [] } = failed.find(({ id }) => id === member.id) ?? {};
    if (member.shown === "alive" && viewers.length > 0) return [dispute(member, viewers, "failed", "this agent can reach it")];
    if (member.shown !== "failed" || !((cluster.time ?? cluster.now()) - cluster.since(member) > SETTLED)) return [];
    const hear = linked(member).map((link) => (link.a === member ? link.b : link.a)).filter((one) => one.shown === "alive");
    return hear.length > 0 ? [dispute(member, hear, "alive", "this agent considers it failed")] : [];
  });
  return list.length > 2 ? [disputes(list)] : list;
}

/** Many have one cause, and would push all else from the screen. */
function disputes(list) {
  const members = list.flatMap((entry) => entry.members);
  return { ...list[0], text: `Members disagree about ${names(members)}: only some members can reach them.`, members };
}

function dispute(member, viewers, status, here) {
  const text = `Members disagree: ${quoted(member.name)} is ${status} according to ${names(viewers)}, but ${here}.`;
  const detail = "The network may be partially partitioned.";
  const next = "On one of their machines:";
  return { level: "suspect", text, detail, members: [member], next, command: "grapevine members" };
}

/** Members that only others know: the watched agent started when they had failed already. */
function unknown(cluster) {
  return strangers(cluster, cluster.shownLinks, "shown").map(({ id, name, failed, viewers }) => {
    const age = (cluster.time ?? cluster.now()) - failed;
    // Not by the second: a button stays in its place while its text stays.
    const when = age < MINUTE ? "less than a minute ago" : ago(age);
    const text = `${quoted(name)} failed ${when}, according to ${names(viewers)}.`;
    const detail = "This agent started after the failure, so the member is not in its list.";
    const next = "Restart its agent. If it is gone for good, run this on a member that reports it:";
    const forget = command({ control: "" }, "forget", [{ name, id }]);
    return { level: "failed", text, detail, members: viewers, next, command: forget };
  });
}

/** A newcomer takes over the shared settings. That is no trouble unless it takes long. */
function syncing({ agent, time }) {
  if (time !== null || !agent?.tupleProgress) return [];
  const { present, expected } = agent.tupleProgress;
  const state = present < expected ? `has received ${number(present)} of ${number(expected)}` : "is synchronizing its";
  const text = `${quoted(agent.name)} is not ready: it ${state} tuples.`;
  return [{ level: "suspect", text, next: "It is fetching them from its neighbours. If that stalls, check its log and its clock." }];
}

/** A cut makes the watched agent doubt itself, too: it only counts as slow when no member is missing. */
function health(cluster) {
  const { agent, runs, news, time } = cluster;
  const isMissing = cluster.shown().some((member) => member.shown === "failed" || member.shown === "suspect");
  if (!agent?.localHealth || time !== null || isMissing || news.at(-1)?.time > cluster.now() - MINUTE / 2) return [];
  const value = `(health score ${agent.localHealth}, 0 is best)`;
  const text = `${quoted(agent.name)} itself is slow: it responds late or loses packets ${value}.`;
  const member = runs.get(agent.member);
  return [{ level: "suspect", text, members: member ? [member] : [], next: "Check the CPU load on its machine:", command: "top" }];
}

function suspects(cluster) {
  const list = cluster.shown().filter((member) => member.shown === "suspect" && !cluster.hasEnded(member));
  if (list.length === 0) return [];
  const [are, them] = list.length === 1 ? ["is", "it"] : ["are", "them"];
  const text = `${names(list)} ${are} suspected after a missed probe. Other members are probing ${them}.`;
  return [{ level: "suspect", text, members: list, status: "suspect" }];
}

function slow({ agent, time }) {
  const kinds = [
    ["slow", "Senders are waiting.", "Speed up the reader or the network link, or start all agents with --leave-slow-after."],
    ["leftBehind", "Senders no longer wait, so messages may be lost.", "Speed up the reader or the network link."],
  ];
  return kinds.filter(([name]) => time === null && agent?.[name]?.length > 0).map(([name, detail, next]) => {
    const text = `Slow consumers: ${agent[name].map((one) => quoted(one)).join(", ")}.`;
    return { level: "suspect", text, detail, next };
  });
}

/** A link counts as slow when it takes five times as long as most, and 60 ms longer. */
function distances({ shownLinks }) {
  const links = (shownLinks?.list ?? []).filter((link) => link.isTree && !link.isOld && link.roundTrip);
  const usual = median(links.map((link) => link.roundTrip));
  const slow = links.filter((link) => link.roundTrip > Math.max(5 * usual, usual + 60e6));
  if (slow.length === 0) return [];
  const { a, b, roundTrip: time } = slow.reduce((worst, link) => (link.roundTrip > worst.roundTrip ? link : worst));
  const rest = slow.length > 1 ? ` Slow links in the broadcast tree: ${number(slow.length)}.` : "";
  const times = `has a round trip of ${roundTrip(time)}; the median is ${roundTrip(usual)}`;
  const text = `The link between ${quoted(a.name)} and ${quoted(b.name)} ${times}.${rest}`;
  return [{ level: "suspect", text, members: [a, b] }];
}

function backlog({ agent, time }) {
  if (time !== null) return [];
  return Object.entries(WAITING).filter(([name]) => agent?.waiting?.[name] > 0)
    .map(([name, text]) => ({ level: "suspect", text: `${amount(agent.waiting[name], text)}.` }));
}

/** How much counters have grown in the minute before the time on the screen, as a function of their names. */
function minute({ counters, time }) {
  const last = time === null ? counters.at(-1) : counters.findLast((entry) => entry.time <= time);
  const first = counters.find((entry) => entry.time >= last?.time - MINUTE);
  const value = (entry, name) => entry[name] ?? entry.transport?.[name] ?? 0;
  return { last, grown: (name) => (last ? value(last, name) - value(first, name) : 0) };
}

function growth(cluster) {
  const { grown } = minute(cluster);
  return Object.entries(COUNTERS).filter(([name]) => grown(name) > 0)
    .map(([name, text]) => ({ level: "suspect", text: `In the last minute, ${amount(grown(name), text)}.` }));
}

/** Members that come and go, or were stopped, fetch what they missed: repairs only tell of the network when nobody does. */
function losses(cluster) {
  const { last, grown } = minute(cluster);
  const isNear = (entry) => Math.abs(entry.time - last.time) < 1.5 * MINUTE;
  const wasStopped = ({ time }, index, list) => index > 0 && time - list[index - 1].time > STOPPED;
  const isStill = last && !cluster.news.some(isNear) && !cluster.counters.filter(isNear).some(wasStopped);
  const share = grown("repairs") / Math.max(1, grown("copiesSent"));
  if (!isStill || grown("repairs") < LOSS.count || share < LOSS.share) return [];
  const text = `Packet loss: in the last minute, ${number(100 * share)} % of messages were retransmitted.`;
  return [{ level: "suspect", text }];
}

function unlinked({ shownLinks, members }) {
  const silent = (shownLinks?.silent ?? []).map((id) => members.get(id)).filter((member) => member?.shown === "alive");
  const text = `${count(silent.length, "member")} did not report any links. Only agents report links, and only when they are not overloaded.`;
  return silent.length > 0 ? [{ level: "left", text, members: silent }] : [];
}

/** An agent alone is no trouble, but nothing happens before a second one joins. */
function alone(cluster) {
  const [member, ...others] = cluster.shown().filter((one) => one.shown !== "left");
  if (!member?.isSelf || others.length > 0 || cluster.time !== null || !member.address) return [];
  const hadOthers = cluster.members.size > 1;
  const text = `This agent is alone: ${hadOthers ? "all other members have left" : "no other member has joined yet"}.`;
  if (cluster.isPlayground()) return [{ level: "left", text, next: "Press Add." }];
  // An agent that listens at all addresses of its machine is reached at one of them.
  const address = member.address.replace(/^(0\.0\.0\.0|\[::\])/, "HOST");
  const isLocal = /^(127\.|\[::1\])/.test(address);
  const [place, bind] = isLocal ? ["this", "--bind 127.0.0.1:0 "] : ["another", ""];
  const next = `On ${place} machine, start a second agent:`;
  return [{ level: "left", text, next, command: `grapevine agent ${bind}--join ${address}` }];
}
