// Figures, times and states in words. The functions of browsers for languages are left out here: the first call of one takes
// longer than the first picture.

export const STATUS = {
  alive: "alive",
  suspect: "missed a probe",
  failed: "not responding",
  left: "shut down gracefully",
};

export const CHANGE = {
  joined: "joined",
  suspected: "suspected: missed a probe",
  recovered: "recovered: responding again",
  returned: "recovered: responding again",
  failed: "failed: not responding",
  left: "left: shut down gracefully",
  updated: "updated tags or address",
  merged: "merged: reachable again",
  forgotten: "forgotten",
  ended: "process exited",
};

export const number = (value) => String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ",");

export const count = (value, word) => `${number(value)} ${word}${value === 1 ? "" : "s"}`;

/** Two digits are enough to compare: 0.45, 4.5, 45, 450. */
export function figure(value) {
  if (value >= 10 || value === 0) return number(value);
  return value.toFixed(value < 0.995 ? 2 : 1).replace(/\.?0+$/, "");
}

export function milliseconds(value) {
  return value < 1000 ? `${figure(value)} ms` : `${figure(value / 1000)} s`;
}

export const roundTrip = (nanoseconds) => milliseconds(nanoseconds / 1e6);

export function bytes(value) {
  if (value < 1000) return `${figure(value)} B`;
  return value < 1e6 ? `${figure(value / 1000)} kB` : `${figure(value / 1e6)} MB`;
}

/** A duration from milliseconds, in whole units. */
export function duration(value) {
  const seconds = Math.max(0, Math.round(value / 1000));
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1440)} days`;
}

/** How long ago, from milliseconds. */
export const ago = (value) => (value < 500 ? "now" : `${duration(value)} ago`);

/** The local time of day. */
export const clock = (time) => new Date(time).toTimeString().slice(0, 8);

/** The local time of day, with the date if that time was not in the last hours before `now`. */
export function moment(time, now) {
  const date = new Date(time);
  return now - time < 20 * 3_600_000 ? clock(time) : `${date.toDateString().slice(4, 10)} ${clock(time).slice(0, 5)}`;
}

/** Names in a sentence: "a", "a and b", "a, b and 3 more". */
export function names(members, most = 3) {
  const list = members.map((member) => quoted(member.name, 20));
  if (list.length > most) list.splice(most - 1, Infinity, `${number(list.length - most + 1)} more`);
  return list.length > 1 ? `${list.slice(0, -1).join(", ")} and ${list.at(-1)}` : list[0] ?? "";
}

/** Since when the watched agent is silent; 0 if it was never heard. */
export const silence = (since) => (since ? `The agent has not responded since ${clock(since)}` : "The agent is not responding");

/** Marks that turn the direction of a text, so that it could look like another one. */
const TURNS = /[\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** A text of users on one line: control characters would break it, and endless names would fill the page. */
export function oneLine(text, length = 200) {
  const line = String(text ?? "").replace(/[\u0000-\u001f\u007f-\u009f\u2028\u2029]+/g, " ").replace(TURNS, "\ufffd");
  if (line && !line.trim()) return "(blank)";
  const letters = line.length > length ? [...line.slice(0, 2 * length)] : line;
  return letters.length > length ? `${letters.slice(0, length - 1).join("")}…` : line;
}

/** A name inside a sentence. The marks around it keep right-to-left names from turning the sentence over. */
export const quoted = (text, length = 40) => `\u2068${oneLine(text, length)}\u2069`;
