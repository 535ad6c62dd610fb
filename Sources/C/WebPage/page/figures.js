// Rates and times of the last minutes, each with a small chart.

import { area, clean } from "./chart.js";
import { KEPT } from "./cluster.js";
import { find, make, write } from "./dom.js";
import { bytes, figure, milliseconds } from "./words.js";

/** Counters of the messages of programs and people. What the cluster tells itself is not among them. */
export const MESSAGES = ["messagesSent", "deliveries"];

/** Counts that are closer together make no rate: an agent that was busy answers several questions at once. In nanoseconds. */
const SPAN = 5e8;

/**
 * How fast the sum of some counters grows, as `{time, value}` a second, by the agent's clock. A restarted agent counts from
 * 0 again.
 */
export function rate(counters, names) {
  const sum = (entry) => names.reduce((total, name) => total + (entry[name] ?? 0), 0);
  let last = counters[0];
  return counters.slice(1).flatMap((entry) => {
    const span = entry.at - last.at;
    if (span >= 0 && span < SPAN) return [];
    const value = ((sum(entry) - sum(last)) * 1e9) / span;
    last = entry;
    return span > 0 && value >= 0 ? [{ time: entry.time, value }] : [];
  });
}

export function median(values) {
  const sorted = values.toSorted((one, other) => one - other);
  return sorted[Math.floor(sorted.length / 2)] ?? 0;
}

/** Messages come one by one, so a rate is the mean of this time, in milliseconds. */
const WINDOW = 10_000;

/** Replaces each value by what `join` makes of the last ones. */
export function smooth(points, join = mean) {
  let first = 0;
  return points.map(({ time }, index) => {
    while (points[first].time <= time - WINDOW) first += 1;
    return { time, value: join(points.slice(first, index + 1)) };
  });
}

const mean = (points) => points.reduce((sum, point) => sum + point.value, 0) / Math.max(1, points.length);

/** Changes after which members fetch the messages that they have missed. */
const BACK = ["joined", "recovered", "returned", "merged"];

/** Messages this late may have been fetched, up to this time before the change is told; in milliseconds. */
const LATE = 250;
const AHEAD = 2000;

/** The messages that tell how long the way takes: not those that were fetched after a cut or a pause. */
export function travelled(messages, news) {
  const backs = news.filter((entry) => BACK.includes(entry.change));
  const isFetched = ({ time, sentAt }) =>
    time - sentAt > LATE && backs.some((entry) => entry.time > sentAt && entry.time < time + AHEAD);
  return messages.filter((message) => message.sentAt && !isFetched(message));
}

/** How long messages took, by the clocks of their senders: one value for each two seconds. */
function delays({ messages, news }) {
  const spans = Map.groupBy(travelled(messages, news), (message) => Math.floor(message.time / 2000));
  return [...spans].map(([span, list]) => ({
    time: span * 2000 + 1000, value: Math.max(0, median(list.map((message) => message.time - message.sentAt))),
  }));
}

/** The clocks tell whole milliseconds. */
const delay = (value) => (value < 1 ? "< 1 ms" : milliseconds(value));

/** An agent without links has no round trips. */
const distances = ({ oldLinks }) => oldLinks.flatMap((links) => {
  links.median ??= median(links.list.filter((link) => link.roundTrip).map((link) => link.roundTrip / 1e6));
  return links.median > 0 ? [{ time: links.time, value: links.median }] : [];
});

/** A figure is old after this time, in milliseconds. While no page is open, the server counts every 10 seconds. */
const OLD = 12_000;

const middle = (points) => median(points.map((point) => point.value));

/** Charts reach at least to the value `least`, so that a calm cluster looks calm. */
const FIGURES = [
  { title: "Messages", hint: "Messages per second that this agent sent or received", say: (value) => `${figure(value)}/s`,
    points: ({ counters }) => smooth(rate(counters, MESSAGES)), least: 1 },
  { title: "Latency", hint: "Median time from the sender to this agent, by their clocks", say: delay,
    points: (cluster) => smooth(delays(cluster), middle), least: 10 },
  { title: "Traffic", hint: "Bytes per second that this agent sent and received", say: (value) => `${bytes(value)}/s`,
    points: ({ counters }) => smooth(rate(counters, ["bytesSent", "bytesReceived"])), least: 1000 },
  { title: "Round trip", hint: "Median round-trip time between neighbours", say: milliseconds,
    points: distances, isSteady: true, least: 1 },
];

export class Figures {
  constructor(cluster, graph) {
    Object.assign(this, { cluster, graph });
    this.parts = FIGURES.map((one) => {
      const [value, canvas] = [make("strong"), make("canvas", { ariaHidden: "true" })];
      const head = make("h3", { textContent: one.title });
      find("figures").append(make("div", { className: "figure", title: one.hint }, head, value, canvas));
      return { ...one, value, canvas };
    });
  }

  refresh() {
    const now = this.cluster.now();
    const until = this.cluster.time ?? now;
    const { colours } = this.graph;
    for (const { points, say, value, canvas, isSteady, least } of this.parts) {
      const all = points(this.cluster);
      const last = all.findLast((point) => point.time <= until);
      const isKnown = last && (isSteady || until - last.time < OLD);
      write(value, isKnown ? say(last.value) : "–");
      if (isSteady && all.length > 0) all.push({ ...all.at(-1), time: now });
      const span = Math.min(KEPT, Math.max(20_000, now - (all[0]?.time ?? now)));
      area(clean(canvas), isSteady ? steps(all) : all, now, { colours, say, span, least });
    }
  }
}

/** A value that holds until the next one is told. */
function steps(points) {
  return points.flatMap((point, index) => {
    const end = points[index + 1]?.time ?? point.time;
    const list = [];
    for (let time = point.time; time <= end; time += 5000) list.push({ time, value: point.value });
    return list;
  });
}
