// Brings the stream, the picture and the panels together.

import { alarm, hiddenAlarm, sound } from "./alarm.js";
import { Caption, sinceThen, summary } from "./caption.js";
import { Cluster, KEPT } from "./cluster.js";
import { find, set, write } from "./dom.js";
import { Figures } from "./figures.js";
import { Graph } from "./graph.js";
import { whenHidden } from "./hidden.js";
import { Details } from "./member.js";
import { Members } from "./members.js";
import { News } from "./news.js";
import { Playground } from "./playground.js";
import { Late } from "./late.js";
import { listen } from "./pointer.js";
import { isSaved, Recording, strip } from "./recording.js";
import { save } from "./save.js";
import { Stream } from "./stream.js";
import { Tabs } from "./tabs.js";
import { Timeline } from "./timeline.js";
import { Tuples } from "./tuples.js";
import { clock, duration, milliseconds, number, quoted, silence } from "./words.js";
import { Wrong } from "./wrong.js";

/** How often the panels are written at most, in milliseconds. A change is seen at once, unless others came just before. */
const PANELS = 200;
const CHARTS = 1000;

/** When nothing has happened for a time, charts only move slowly to the left, and the page is written less often. */
const BUSY = 60_000;
const QUIET = 10_000;

/** How long the first picture waits for links, which usually come right after the members. */
const LINKS = 100;

/** Whether the server is heard: the words of `tell`. */
let connection = ["wait"];

// First, since the answer takes a while. Events come when all below has run.
const stream = isSaved ? new Recording(receive, tell) : new Stream("/api/events", receive, tell);
if (isSaved) strip();

const cluster = new Cluster();
const graph = new Graph(cluster, [...find("stage").querySelectorAll("canvas")]);
const caption = new Caption(find("caption"));
const late = new Late((text) => caption.say(text));
const wrong = new Wrong(cluster, lead);
const tabs = new Tabs(find("tabs"));
const members = new Members(cluster, choose);
const details = new Details(cluster, choose, trace);
const news = new News(cluster, choose, replay);
const tuples = new Tuples(cluster);
const figures = new Figures(cluster, graph);
const playground = new Playground(find("playground"), find("tuple-form"), cluster, {
  chosen: () => graph.chosen, marked: () => [...graph.marked],
  choose: (member) => Object.assign(graph, { chosen: member, isDirty: true }), say: (text) => caption.say(text),
});
const timeline = new Timeline(cluster, graph, look);

/** Chooses a member everywhere on the page, or marks it as one of several. */
function choose(member, isMark = false, isQuiet = false) {
  if (isMark && member) {
    if (!graph.marked.delete(member)) graph.marked.add(member);
  } else {
    graph.marked.clear();
    graph.chosen = member;
    if (member && !isQuiet) tabs.show("member");
  }
  members.marked = graph.marked;
  graph.isDirty = true;
  refresh();
  members.list.reveal(members.list.items.indexOf(member));
}

/** Shows the way of a member's messages. */
function trace(member) {
  graph.message(member, "accent");
  caption.say(`Showing the path of messages from ${quoted(member.name, 20)}.`);
}

/** Shows an event once more, and then the present. */
function replay(time) {
  if (!timeline.show(time)) caption.say("That event is too old to replay.");
}

function look(time) {
  const before = cluster.time;
  const { changed, isOther } = cluster.lookAt(time);
  if (isOther) graph.refresh();
  refreshSoon();
  if ((time === null) !== (before === null)) caption.say("");
  tellConnection();
  if (time === null || before === null || time - before > 1000 || time < before) return;
  changed.forEach((member) => graph.ripple(member));
  const sent = cluster.messages.filter((message) => message.time > before && message.time <= time);
  sent.forEach((message) => graph.message(message.member));
}

/** A handler returns this for an event that changes nothing but figures. These wait for the next `tick`. */
const ROUTINE = Symbol();

function receive(event, data) {
  if (take[event]?.(data) === ROUTINE) return;
  if (performance.now() - changed > BUSY) setTimeout(refreshCharts, PANELS);
  changed = performance.now();
  refreshSoon();
}

const take = {
  reset(data) {
    cluster.reset(data);
    tellConnection();
    playground.show(Boolean(data.demo));
    tuples.isStale = true;
  },
  agent(data) {
    cluster.agent = data;
    cluster.prune();
    return ROUTINE;
  },
  present() {
    cluster.present();
    if (isSaved) timeline.wind(0);
    setTimeout(() => graph.refresh(), cluster.links ? 0 : LINKS);
    setTimeout(refreshCharts, PANELS);
  },
  member(data) {
    if (!cluster.member(data)) return ROUTINE;
    if (!cluster.isPresent || cluster.time !== null) return;
    const member = cluster.members.get(data.id);
    graph.refresh();
    if (data.change && data.change !== "updated") graph.ripple(member);
    caption.add(data.change, member);
    if (data.change === "merged") late.merged(member);
  },
  past: (data) => (data.events ?? [data]).forEach((entry) => cluster.past(entry)),
  links(data) {
    const isOther = cluster.setLinks(data);
    if (cluster.time === null && (isOther || graph.hasOldTimes())) graph.refresh();
    if (!isOther) return ROUTINE;
  },
  message(data) {
    const message = cluster.message(data);
    cluster.passed.lines += 1;
    late.take(message);
    if (cluster.time === null) graph.message(message.member, playground.isOwn(message) ? "sent" : "message");
  },
  missed({ count }) {
    cluster.missed += count;
    cluster.passed.missed += count;
  },
  gap(data) {
    cluster.gap(data);
    cluster.passed.lines += 1;
  },
  tuple: (data) => tuples.change(data),
  counters(data) {
    cluster.count(data);
    return ROUTINE;
  },
  log: (data) => cluster.log(data),
  processes(data) {
    playground.take(data);
    refresh();
    refreshCharts();
  },
  sent: (data) => playground.race.take(data),
  side(data) {
    cluster.setSide(data);
    graph.refresh();
    refreshCharts();
  },
  silence({ since }) {
    cluster.silentSince = since ?? null;
    tellConnection();
  },
};

const lose = (wait, reason = "Connection lost") => `${reason}. Retrying in ${milliseconds(wait)}`;
const CONNECTION = { live: () => "Live", lost: lose, saved: () => "Recording" };

function tell(...words) {
  connection = words;
  cluster.lostSince = words[0] === "lost" ? cluster.lostSince ?? stream.heard + cluster.skew : null;
  refreshSoon();
  tellConnection();
}

/** The page is live only if it shows the present, the server is heard, and hears the agent. */
function tellConnection() {
  const [state, ...words] = connection;
  const isSilent = state === "live" && cluster.silentSince !== null;
  const isPast = state === "live" && !isSilent && cluster.time !== null;
  set(find("connection").dataset, "state", isSilent ? "lost" : isPast ? "past" : state);
  const behind = () => `${duration(cluster.now() - cluster.time)} behind`;
  write(find("connection"), isSilent ? silence(cluster.silentSince) : isPast ? behind() : CONNECTION[state](...words));
  document.body.classList.toggle("stale", cluster.staleSince() !== null && cluster.time === null);
  sound(alarm(cluster), cluster.agent?.cluster);
}

/** Says that the page shows the past, and what has become of members since. */
function tellPast() {
  if (isSaved) return tellSaved();
  set(find("behind"), "hidden", cluster.time === null);
  if (cluster.time === null) return;
  const changes = sinceThen(cluster);
  const since = changes ? ` Since then: ${changes}.` : " No membership changes since then.";
  write(find("behind").firstElementChild, `Showing the past: ${clock(cluster.time)}.${since}`);
}

/** Plays a recording from its first moment. */
const play = () => timeline.wind(Math.max(-KEPT, (cluster.counters[0]?.time ?? 0) - cluster.savedAt));

/** Says that all of this is the past, with a button that plays it. */
function tellSaved() {
  const { savedAt, time } = cluster;
  set(find("behind"), "hidden", false);
  const end = `${new Date(savedAt).toDateString()}, ${clock(savedAt)}`;
  write(find("behind").firstElementChild, `This is a recording. It ends on ${end}.`);
  write(find("behind").lastElementChild, time === null ? "Play" : "To the end");
}

let [refreshed, changed, planned] = [0, 0, null];

/** Calls `refresh` soon, or later if it was called just before. */
function refreshSoon() {
  planned ??= setTimeout(refresh, Math.max(0, refreshed + PANELS - performance.now()));
}

function refresh() {
  clearTimeout(planned);
  [refreshed, planned] = [performance.now(), null];
  if (!cluster.isPresent || document.hidden) return;
  tellConnection();
  tellPast();
  write(find("cluster"), cluster.agent?.cluster ?? "");
  write(find("summary"), summary(cluster));
  const covered = cluster.time === null ? cluster.agent?.keptSeconds : undefined;
  write(find("covered"), covered === undefined ? "" : `Retained: last ${duration(covered * 1000)} of messages`);
  wrong.refresh();
  write(find("speed"), graph.speed());
  const missed = `${number(cluster.missed)} more are not shown: they arrived too fast, or while this page was disconnected.`;
  write(find("missed"), cluster.missed > 0 ? missed : "");
  members.refresh(graph.chosen);
  news.refresh();
  if (tabs.isOpen("tuples")) tuples.refresh();
  if (tabs.isOpen("member")) details.refresh(graph.chosen ?? playground.member());
  playground.refresh();
}

function refreshCharts() {
  if (!cluster.isPresent || document.hidden) return;
  timeline.refresh();
  figures.refresh();
}

/** Shows the members that a trouble is about: one with its details, several as a list. */
function lead(concerned, status = "") {
  members.only(concerned.length > 1 ? status : "");
  choose(concerned[0], false, concerned.length > 1);
  find("members").scrollIntoView({ block: "nearest" });
}

for (const tab of tabs.tabs) tab.addEventListener("click", refresh);
listen(graph, choose);
addEventListener("keydown", ({ key, target }) => {
  if (key !== "Escape" || target.matches("input:not([type=range]), select")) return;
  if (cluster.time === null) choose(null);
  else timeline.wind(0);
});
find("behind").lastElementChild.addEventListener("click", () => (isSaved && cluster.time === null ? play() : timeline.wind(0)));
find("save")?.addEventListener("click", () => save(cluster));
if (!isSaved) whenHidden({
  hide: () => stream.close(),
  show: () => (stream.open(), graph.refresh()),
  take: (status) => sound(hiddenAlarm(status), cluster.agent?.cluster),
});

// Charts have the size and the colours of the moment at which they were drawn.
addEventListener("resize", refreshCharts);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", refreshCharts);

/** Writes everything anew now and then, since times go on. */
function tick() {
  refresh();
  refreshCharts();
  setTimeout(tick, performance.now() - changed < BUSY ? CHARTS : QUIET);
}

tick();
