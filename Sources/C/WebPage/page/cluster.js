// The cluster as the page knows it: members, links and messages, and their changes of the last minutes.

import { least, readLinks } from "./links.js";

/** How far the timeline can be wound back, in milliseconds. */
export const KEPT = 5 * 60_000;

/** Memory is bounded: at 100 messages a second, these are the last 100 seconds. */
const MOST_MESSAGES = 10_000;
const MOST_NEWS = 2000;
const MOST_OLD_LINKS = 200_000;

/**
 * The same change, told twice, has times this close to each other, in milliseconds. One that was recalled has the time of
 * another clock, which may have been set since.
 */
const SAME = 300;
const RECALLED = 60_000;

/** The change that began a status, for members whose change nobody told: it is older than the page's server. */
const BEGAN = { suspect: "suspected", failed: "failed", left: "left" };

/** The status before a change, for changes from before the page was opened. */
const BEFORE = {
  joined: null, suspected: "alive", recovered: "suspect", returned: "suspect", failed: "suspect", left: "alive",
  merged: "failed", forgotten: "failed",
};

/** Adds to a list that is sorted by time, and cuts its head off when it is too long. */
function keep(list, entry, most) {
  let at = list.length;
  while (at > 0 && list[at - 1].time > entry.time) at -= 1;
  list.splice(at, 0, entry);
  if (list.length > most * 1.1) list.splice(0, list.length - most);
}

export class Cluster {
  /** `time` is the moment on the screen, or null for the present. */
  constructor() {
    Object.assign(this, { members: new Map(), runs: new Map(), agent: null, time: null });
    Object.assign(this, { skew: 0, numbers: 0, version: 0, links: null, shownLinks: null });
    Object.assign(this, { oldLinks: [], messages: [], logs: [], missed: 0, savedAt: null });
    // Reports of lost messages, and the server's counts of messages as far as the page has followed them.
    Object.assign(this, { gaps: [], passed: { lines: 0, missed: 0 }, watchedSince: null });
    // Of a playground: the states of processes, when they ended, and how the other side of a cut sees the members.
    Object.assign(this, { processes: {}, ended: new Map(), side: null });
    this.forget();
  }

  /**
   * Forgets what the server tells anew to a page that connects again. Links, messages and the log stay, so that a page that
   * was hidden is as before.
   */
  forget() {
    Object.assign(this, { isPresent: false, news: [], counters: [] });
    // Since when the watched agent says nothing, and since when the page's server does; null while they answer.
    Object.assign(this, { silentSince: null, lostSince: null });
    for (const member of this.members.values()) Object.assign(member, { status: null, story: [], before: undefined });
  }

  /** The server's clock, which may differ from the browser's. In a saved page it stands still. */
  now() {
    return this.savedAt ?? Date.now() + this.skew;
  }

  reset(data) {
    this.forget();
    this.skew = data.time - Date.now();
    this.savedAt = data.isSaved ? data.time : null;
    // When the clock of members' `since` was 0, which counts nanoseconds.
    this.boot = data.at ? data.time - data.at / 1e6 : null;
    if (data.messages) this.catchUp(data);
    // The agent's control socket, and since when the server has seen changes.
    Object.assign(this, { control: data.control ?? "", watchedSince: data.since ?? null });
  }

  /** Counts the messages that the server has passed on while the page was away, and does not list any more. */
  catchUp({ messages: { lines, listed, missed }, since, time }) {
    if (this.watchedSince !== null && since !== this.watchedSince) {
      this.gap({ time, text: "this page's server has restarted, so messages may be missing" });
      this.passed = { lines: 0, missed: 0 };
    }
    if (this.watchedSince !== null) {
      this.missed += Math.max(0, lines - listed - this.passed.lines) + Math.max(0, missed - this.passed.missed);
    }
    this.passed = { lines, missed };
  }

  present() {
    this.isPresent = true;
    for (const member of this.members.values()) this.recall(member);
    this.lookAt(this.time);
  }

  /** Adds the change that began a member's status. One that the server remembers as well counts once. */
  recall(member) {
    const [change, { status }] = [BEGAN[member.status], member];
    const data = { change, status, time: member.since, name: member.name, isRecalled: true };
    if (change && member.since) this.note(member, data, BEFORE[change]);
  }

  /** Updates a member; returns whether more than its round trip has changed. */
  member(data) {
    const member = this.members.get(data.id) ?? this.newMember(data.id);
    const before = facts(member);
    if (data.change) this.note(member, data, member.status);
    Object.assign(member, { run: data.member, name: data.name || data.address || data.id, address: data.address });
    Object.assign(member, { tags: data.tags ?? {}, isSelf: Boolean(data.self) });
    if (data.since && this.boot) member.since = Math.round(this.boot + data.since / 1e6);
    if (data.roundTrip) Object.assign(member, least(data.roundTrip, member));
    member.status = data.change === "forgotten" ? null : data.status;
    this.runs.set(data.member, member);
    if (this.isPresent && this.time === null) member.shown = member.status;
    this.version += 1;
    return Boolean(data.change) || facts(member) !== before;
  }

  /** Lets go of members that were forgotten before the timeline begins. */
  prune() {
    const start = this.now() - KEPT;
    const isOver = (member) => !member.status && !member.shown && !(member.story.at(-1)?.time > start);
    for (const member of this.members.values()) if (isOver(member)) this.members.delete(member.id);
    for (const [run, member] of this.runs) if (!this.members.has(member.id)) this.runs.delete(run);
  }

  newMember(id) {
    const place = { x: NaN, y: NaN };
    const member = { id, number: this.numbers++, status: null, shown: null, story: [], before: undefined, ...place };
    this.members.set(id, member);
    return member;
  }

  /** Keeps a change for the timeline, and the status before the first one. */
  note(member, data, before) {
    const time = data.time ?? this.now();
    const { change, isRecalled } = data;
    const near = (entry) => Math.abs(entry.time - time) < (isRecalled || entry.isRecalled ? RECALLED : SAME);
    if (this.news.some((entry) => entry.change === change && entry.member === member && near(entry))) return;
    if (member.before === undefined || time < member.story[0].time) member.before = before;
    keep(member.story, { time, change, status: change === "forgotten" ? null : data.status }, 200);
    keep(this.news, { time, change, member, isRecalled, name: data.name || data.address }, MOST_NEWS);
  }

  /** Something that happened before the page was opened: it belongs to the timeline, not to the present. */
  past({ event, data }) {
    if (event === "counters") return this.count(data);
    if (event === "message") return this.messages.some((one) => isSame(one, data)) ? undefined : this.message(data);
    if (event === "gap") return this.gap(data);
    if (event !== "member" || !data.change) return undefined;
    const member = this.members.get(data.id) ?? this.newMember(data.id);
    member.name ??= data.name || data.address;
    member.run ??= data.member;
    if (data.change === "updated") return undefined;
    return this.note(member, data, data.before === undefined ? BEFORE[data.change] : data.before);
  }

  /** Replaces the links; returns whether more than their times has changed. */
  setLinks(data) {
    const before = this.links?.shape;
    this.links = readLinks(data, this.members, this.links);
    this.oldLinks.push(this.links);
    let total = this.oldLinks.reduce((sum, links) => sum + links.list.length, 0);
    while (total > MOST_OLD_LINKS) total -= this.oldLinks.shift().list.length;
    this.correct(Object.values(this.links.failures).flat());
    if (this.time === null) Object.assign(this, { shownLinks: this.links, version: this.version + 1 });
    return this.links.shape !== before;
  }

  /** An agent that was restarted counts failures from then on. Others remember when they were. */
  correct(failures) {
    for (const entry of this.news.filter((one) => one.isRecalled && one.change === "failed")) {
      const told = failures.filter((one) => one.id === entry.member.id && one.failed && !one.returned);
      const change = entry.member.story.find((one) => one.time === entry.time);
      if (change) change.time = entry.time = Math.min(entry.time, ...told.map((one) => one.failed));
    }
    this.news.sort((one, other) => one.time - other.time);
  }

  /** The round trip from the watched agent. Of a neighbour it is that of the link, which is known of the past as well. */
  distance(member) {
    const links = this.shownLinks;
    const own = (link) => !link.isOld && (link.a.isSelf || link.b.isSelf);
    if (links) links.own ??= new Map(links.list.filter(own).map((link) => [link.a.isSelf ? link.b : link.a, link]));
    return links?.own.get(member)?.roundTrip || (this.time === null ? member.roundTrip : undefined);
  }

  message(data) {
    const member = this.runs.get(data.sender);
    const { time, sentAt, topic, sequence, sender: run, bytes, payload = "" } = data;
    const [isDirect, text] = [data.event === "direct", bytes ? `hexadecimal ${bytes}` : payload];
    const message = { time, sentAt, topic, text, member, isDirect, run, sequence, name: data.name || data.address };
    Object.assign(message, { isHistory: Boolean(data.history), isRepeated: Boolean(data.repeated) });
    keep(this.messages, message, MOST_MESSAGES);
    return message;
  }

  /** Adds a report of lost messages, unless the page had it before it connected again. */
  gap({ time, text, position }) {
    const isKnown = (gap) => gap.text === text && gap.position === position && gap.time === time;
    if (!this.gaps.some(isKnown)) keep(this.gaps, { time, text, position, name: "gap", isGap: true }, MOST_NEWS);
  }

  /** Takes the processes of a playground. One that has ended is told before other members notice. */
  setProcesses(processes) {
    for (const [id, state] of Object.entries(processes)) {
      const [member, before] = [this.members.get(id), this.processes[id]];
      if (state !== "ended") this.ended.delete(id);
      else if (!this.ended.has(id)) this.ended.set(id, this.now());
      const hasEnded = state === "ended" && before && before !== "ended";
      if (member && hasEnded) keep(this.news, { time: this.now(), change: "ended", member, name: member.name }, MOST_NEWS);
    }
    Object.assign(this, { processes, version: this.version + 1 });
  }

  /** Takes how a member beyond a cut sees all members; without one there is no cut. */
  setSide({ member, members }) {
    this.side = members ? { viewer: this.members.get(member), states: new Map(Object.entries(members)) } : null;
    this.version += 1;
  }

  /** The state to draw: members that have failed here may live beyond a cut, and others may have ended unnoticed. */
  look(member) {
    if (this.hasEnded(member)) return "failed";
    const isBeyond = this.time === null && member.shown === "failed" && this.side?.states.get(member.id) === "alive";
    return isBeyond ? "beyond" : member.shown;
  }

  /** Whether the page has buttons, and knows of processes. */
  isPlayground() {
    return Object.keys(this.processes).length > 0;
  }

  /** Whether a playground has told that a member's process ended, and it has not started again. */
  hasEnded(member) {
    return this.time === null && this.ended.has(member.id);
  }

  /** When the status on the screen began, or undefined if nobody knows. */
  since(member) {
    const until = this.time ?? Infinity;
    const change = member.story.findLast((entry) => entry.time <= until);
    return change?.time ?? (this.time === null ? member.since : undefined);
  }

  count(data) {
    keep(this.counters, data, KEPT / 1000);
  }

  log(data) {
    keep(this.logs, data, MOST_NEWS);
  }

  /** Puts a moment of the last minutes on the screen, or the present with null. Tells what is different then. */
  lookAt(time) {
    const [links, changed] = [this.shownLinks, []];
    this.time = time;
    for (const member of this.members.values()) {
      const status = time === null ? member.status : statusAt(member, time);
      if (status !== member.shown) changed.push(member);
      member.shown = status;
    }
    this.shownLinks = time === null ? this.links : this.linksAt(time);
    const isOther = changed.length > 0 || links !== this.shownLinks;
    this.version += isOther ? 1 : 0;
    return { changed, isOther };
  }

  linksAt(time) {
    return this.oldLinks.findLast((links) => links.time <= time) ?? this.oldLinks[0] ?? null;
  }

  shown() {
    return [...this.members.values()].filter((member) => member.shown);
  }

  /** Since when the page knows nothing new: the watched agent or the page's server is silent. Null while both answer. */
  staleSince() {
    return this.lostSince ?? this.silentSince;
  }
}

const facts = ({ status, run, name, address, tags, isSelf }) => JSON.stringify([status, run, name, address, tags, isSelf]);

/** Whether a message that the server remembers is one that the page had before it connected again. */
const isSame = (message, data) =>
  message.time === data.time && message.run === data.sender && message.sequence === data.sequence;

function statusAt(member, time) {
  const change = member.story.findLast((entry) => entry.time <= time);
  if (change) return change.status;
  return member.story.length > 0 ? member.before : member.status;
}
