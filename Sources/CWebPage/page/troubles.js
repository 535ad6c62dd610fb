// What is wrong, in sentences, with the members concerned and the next step.

import { command } from "./commands.js";
import { median } from "./figures.js";
import { SETTLED, spread, strangers, told } from "./story.js";
import { ago, clock, count, duration, moment, names, number, quoted, roundTrip, silence } from "./words.js";

/** Counters of the watched agent that tell of trouble when they grow; for one, and for several. */
const COUNTERS = {
  receiveDrops: "[datagram was|datagrams were] dropped because this machine reads too slowly: raise net.core.rmem_max",
  deferred: "[time|times] a neighbour or a program here did not keep up",
  messagesLost: "[message was|messages were] given up: no neighbour had [it|them] any more; the agent's log names the sender",
  missed: "[message was|messages were] missed by a program that reads too slowly",
  unread: "[message was|messages were] never read by the program here",
  orderGaps: "ordered [message|messages] went on without an earlier one",
  droppedMalformed: "[datagram|datagrams] made no sense: another program sends to this port",
  droppedChecksum: "[datagram was|datagrams were] damaged, or came from a cluster with another name",
  tuplesRefusedClock: "[tuple was|tuples were] refused: the clock of a member is wrong",
  tuplesRefusedFull: "[tuple was|tuples were] refused: the map is full",
  membersRefused: "[member was|members were] turned away: the list of members is full",
  snapshotFailures: "[time|times] the data directory could not be written",
  linesDropped: "[line|lines] of the agent's output did not fit on the disk",
};

const WAITING = {
  messagesForNeighbours: "[message waits|messages wait] for neighbours that are slow",
  messagesToConfirm: "[message|messages] to single members [waits|wait] for confirmation",
  largeMessages: "large [message is|messages are] on [its|their] way",
  messagesForOthers: "[message waits|messages wait] for [its receiver|their receivers]",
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
    return [{ level: "left", text: "Nothing is known of this moment: the page's server did not run." }];
  }
  const kinds = [lost, silent, failures, ended, disputed, unknown, suspects, slow, distances, backlog, growth, losses];
  return [...kinds, syncing, health, unlinked, alone].flatMap((find) => find(cluster));
}

function lost({ lostSince, time }) {
  if (lostSince === null || time !== null) return [];
  const text = `Nothing is known since ${clock(lostSince)}: the page's server does not answer.`;
  const next = "It runs beside the agent. Look there whether both do:";
  return [{ level: "failed", text, next, command: "grapevine info" }];
}

function silent(cluster) {
  const { silentSince, time } = cluster;
  if (silentSince === null || time !== null) return [];
  const text = `${silence(silentSince)}. The page shows what it said last.`;
  return [{ level: "failed", text, next: "On its machine, look whether it runs:", command: command(cluster, "info") }];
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
    ? `They live on, cut off from here. ${sides(cluster)}`
    : "So many at once are rarely dead: more likely the network to them is cut, and they take this side for failed.";
  const next = "On one of their machines, see who is alive from there:";
  const step = cluster.isPlayground() ? { next: isBeyond ? "Press Heal." : "" } : { next, command: "grapevine members" };
  return { level: "failed", text, detail, members: group, status: "failed", ...step };
}

/** The two halves of a cluster, as each sees itself. */
function sides(cluster) {
  const { viewer, states } = cluster.side;
  const amount = (list, status) => list.filter((one) => one === status).length;
  const say = (member, list) =>
    `For ${names([member])}, ${amount(list, "alive")} are alive and ${amount(list, "failed")} failed`;
  const self = cluster.shown().find((member) => member.isSelf);
  return `${say(self, cluster.shown().map((member) => member.shown))}. ${say(viewer, [...states.values()])}.`;
}

function crash(cluster, member) {
  const since = cluster.since(member);
  const when = since ? ` since ${moment(since, cluster.now())}` : "";
  const text = `${quoted(member.name)} is gone without a word${when}: it has crashed, or is cut off.`;
  return { level: "failed", text, detail: spread(cluster, member), members: [member], ...again(cluster, [member]) };
}

function crashes(cluster, list) {
  const text = `${number(list.length)} members are gone without a word: ${names(list)}. They have crashed, or are cut off.`;
  return { level: "failed", text, members: list, status: "failed", ...again(cluster, list) };
}

/** The next step where members are gone: in a playground a button, else an agent to start, or a member to forget. */
function again(cluster, list) {
  const [its, them] = list.length === 1 ? ["its agent", "it"] : ["their agents", "them"];
  if (cluster.isPlayground()) return { next: `Choose ${list.length === 1 ? "it" : "one of them"} and press Restart.` };
  const next = `Start ${its} again. To take ${them} off the list for good:`;
  return { next, command: command(cluster, "forget", list.slice(0, 5)) };
}

/** A playground tells when a process ends. The others only notice when it does not answer. */
function ended(cluster) {
  const list = cluster.shown().filter((member) => cluster.hasEnded(member) && ["alive", "suspect"].includes(member.shown));
  if (list.length === 0) return [];
  const head = list.length === 1 ? `The process of ${names(list)} has` : `The processes of ${names(list)} have`;
  const text = `${head} ended. The others have not noticed yet: they wait for answers.`;
  return [{ level: "failed", text, members: list }];
}

/** Members that others take for failed and the watched agent does not, or the other way round. */
function disputed(cluster) {
  const failed = told(cluster, cluster.shownLinks, cluster.time);
  const links = (cluster.shownLinks?.list ?? []).filter((link) => !link.isOld);
  const linked = (member) => links.filter((link) => link.a === member || link.b === member);
  const list = cluster.shown().flatMap((member) => {
    const { viewers = [] } = failed.find(({ id }) => id === member.id) ?? {};
    if (member.shown === "alive" && viewers.length > 0) return [dispute(member, viewers, "failed", "it answers here")];
    if (member.shown !== "failed" || !((cluster.time ?? cluster.now()) - cluster.since(member) > SETTLED)) return [];
    const hear = linked(member).map((link) => (link.a === member ? link.b : link.a)).filter((one) => one.shown === "alive");
    return hear.length > 0 ? [dispute(member, hear, "alive", "here it has failed")] : [];
  });
  return list.length > 2 ? [disputes(list)] : list;
}

/** Many have one cause, and would push all else from the screen. */
function disputes(list) {
  const members = list.flatMap((entry) => entry.members);
  return { ...list[0], text: `Members disagree about ${names(members)}: some hear them, others do not.`, members };
}

function dispute(member, viewers, status, here) {
  const text = `Members disagree: for ${names(viewers)}, ${quoted(member.name)} is ${status}; ${here}.`;
  const detail = "The network between them may be cut in part.";
  const next = "On one of their machines:";
  return { level: "suspect", text, detail, members: [member], next, command: "grapevine members" };
}

/** Members that only others know: the watched agent started when they had failed already. */
function unknown(cluster) {
  return strangers(cluster, cluster.shownLinks, "shown").map(({ id, name, failed, viewers }) => {
    const age = (cluster.time ?? cluster.now()) - failed;
    // Not by the second: a button stays in its place while its text stays.
    const when = age < MINUTE ? "less than a minute ago" : ago(age);
    const text = `${quoted(name)} failed ${when}, as ${names(viewers)} ${viewers.length === 1 ? "says" : "say"}.`;
    const detail = "The agent of this page was started later and never met it.";
    const next = "Start its agent again. If it never comes back, run on one of their machines:";
    const forget = command({ control: "" }, "forget", [{ name, id }]);
    return { level: "failed", text, detail, members: viewers, next, command: forget };
  });
}

/** A newcomer takes over the shared settings. That is no trouble unless it takes long. */
function syncing({ agent, time }) {
  if (time !== null || !agent?.tupleProgress) return [];
  const { present, expected } = agent.tupleProgress;
  const state = present < expected ? `has ${number(present)} of ${number(expected)}` : "compares its";
  const text = `${quoted(agent.name)} is not ready: it ${state} settings.`;
  return [{ level: "suspect", text, next: "It takes them over from its neighbours. If that stops, look at its log and its clock." }];
}

/** A cut makes the watched agent doubt itself, too: it only counts as slow when no member is missing. */
function health(cluster) {
  const { agent, runs, news, time } = cluster;
  const isMissing = cluster.shown().some((member) => member.shown === "failed" || member.shown === "suspect");
  if (!agent?.localHealth || time !== null || isMissing || news.at(-1)?.time > cluster.now() - MINUTE / 2) return [];
  const value = `(health ${agent.localHealth}, 0 is best)`;
  const text = `${quoted(agent.name)} itself is slow: it answers late or hears little ${value}.`;
  const member = runs.get(agent.member);
  return [{ level: "suspect", text, members: member ? [member] : [], next: "See what uses its processors:", command: "top" }];
}

function suspects(cluster) {
  const list = cluster.shown().filter((member) => member.shown === "suspect" && !cluster.hasEnded(member));
  if (list.length === 0) return [];
  const [have, live] = list.length === 1 ? ["has", "it still lives"] : ["have", "they still live"];
  const text = `${names(list)} ${have} not been heard for a while. The others ask whether ${live}.`;
  return [{ level: "suspect", text, members: list, status: "suspect" }];
}

function slow({ agent, time }) {
  const kinds = [
    ["slow", "Senders wait.", "Speed up the reader or the link there, or start all agents with --leave-slow-after."],
    ["leftBehind", "Nobody waits, so messages are missed there.", "Speed up the reader or the link there."],
  ];
  return kinds.filter(([name]) => time === null && agent?.[name]?.length > 0).map(([name, detail, next]) => {
    const text = `Too slow for the messages of the others: ${agent[name].map((one) => quoted(one)).join(", ")}.`;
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
  const rest = slow.length > 1 ? ` Slow links of the tree: ${number(slow.length)}.` : "";
  const times = `takes ${roundTrip(time)}, most take ${roundTrip(usual)}`;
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
  const text = `The network loses datagrams: in the last minute, ${number(100 * share)} % of messages had to be sent again.`;
  return [{ level: "suspect", text }];
}

function unlinked({ shownLinks, members }) {
  const silent = (shownLinks?.silent ?? []).map((id) => members.get(id)).filter((member) => member?.shown === "alive");
  const text = `${count(silent.length, "member")} did not tell the links. Only agents do that, and only when they are not too busy.`;
  return silent.length > 0 ? [{ level: "left", text, members: silent }] : [];
}

/** An agent alone is no trouble, but nothing happens before a second one joins. */
function alone(cluster) {
  const [member, ...others] = cluster.shown().filter((one) => one.shown !== "left");
  if (!member?.isSelf || others.length > 0 || cluster.time !== null || !member.address) return [];
  const hadOthers = cluster.members.size > 1;
  const text = `This agent is alone: ${hadOthers ? "all other members have left" : "nobody has joined yet"}.`;
  if (cluster.isPlayground()) return [{ level: "left", text, next: "Press Add." }];
  // An agent that listens at all addresses of its machine is reached at one of them.
  const address = member.address.replace(/^(0\.0\.0\.0|\[::\])/, "HOST");
  const isLocal = /^(127\.|\[::1\])/.test(address);
  const [place, bind] = isLocal ? ["this", "--bind 127.0.0.1:0 "] : ["another", ""];
  const next = `On ${place} machine, start a second one:`;
  return [{ level: "left", text, next, command: `grapevine agent ${bind}--join ${address}` }];
}
