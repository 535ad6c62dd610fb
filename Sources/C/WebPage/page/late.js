// What arrives late, once the parts of a cluster have found each other.

import { count, names } from "./words.js";

/** A message that took this long had to wait, in milliseconds. */
const LATE = 1000;

/** Messages come before and after the news that their senders are back: they are counted for this time, in milliseconds. */
const WAIT = 2500;

/** Messages that are remembered, to find those that come twice. */
const MOST = 5000;

export class Late {
  /** `say(text)` tells what arrived. */
  constructor(say) {
    Object.assign(this, { say, seen: new Set(), late: [], repeated: 0, back: new Set(), timer: null });
  }

  /** Hears of a member that had failed and is in touch again. */
  merged(member) {
    this.back.add(member);
    this.timer ??= setTimeout(() => this.tell(), WAIT);
  }

  take({ run, sequence, time, sentAt, member }) {
    if (!sequence) return;
    const key = `${run} ${sequence}`;
    if (this.seen.has(key)) this.repeated += 1;
    this.seen.add(key);
    if (this.seen.size > MOST) this.seen.delete(this.seen.values().next().value);
    this.late = this.late.filter((one) => one.time > time - 2 * WAIT);
    if (time - sentAt > LATE) this.late.push({ time, member });
  }

  tell() {
    const senders = this.late.map((one) => one.member).filter((member) => this.back.has(member));
    const twice = this.repeated > 0 ? count(this.repeated, "duplicate") : "no duplicates";
    const from = names([...new Set(senders)]);
    if (from) this.say(`${count(senders.length, "message")} from ${from} arrived after the partition, with ${twice}.`);
    Object.assign(this, { late: [], repeated: 0, back: new Set(), timer: null });
  }
}
