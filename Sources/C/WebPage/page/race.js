// How far a message has come that was sent with the page's button: counted up as slowly as it runs through the picture.

import { make, write } from "./dom.js";
import { count, duration, milliseconds, number, quoted } from "./words.js";

/** How long the count takes on the screen, and how often it is written, in milliseconds. */
const SHOWN = 1800;
const STEP = 60;

/** A message that took longer had to wait: for a member that was paused, or cut off. In nanoseconds. */
const LATE = 1e9;

export class Race {
  constructor() {
    Object.assign(this, { element: make("p", { className: "race", role: "status" }), told: null, began: 0 });
  }

  /** Takes the members that have a message, and how long it took. Only the last message is shown. */
  take(told) {
    const isSame = this.told?.member === told.member && this.told?.sequence === told.sequence;
    if (!isSame) this.began = performance.now();
    this.told = told;
    clearInterval(this.timer);
    this.timer = setInterval(() => this.show(), STEP);
    this.show();
  }

  show() {
    const part = Math.min(1, (performance.now() - this.began) / SHOWN);
    const times = Object.values(this.told.reached).sort((one, other) => one - other);
    const fast = times.filter((time) => time < LATE);
    const now = (fast.at(-1) ?? 0) * part;
    const here = part < 1 ? fast.filter((time) => time <= now).length : times.length;
    const head = `${quoted(this.told.text, 24)}: ${number(here)} of ${count(this.told.others, "member")} received it`;
    write(this.element, part < 1 ? `${head} after ${milliseconds(now / 1e6)}` : head + rest(fast, times, this.told));
    if (part === 1) clearInterval(this.timer);
  }
}

/** The end of the sentence: what is late, what is missing, and whether any came twice. */
function rest(fast, times, { others, repeated }) {
  const late = times.length - fast.length;
  const first = fast.length > 0 ? milliseconds(fast.at(-1) / 1e6) : "";
  const waited = `${number(late)} after ${duration(times.at(-1) / 1e6)}`;
  const parts = [first && `${number(fast.length)} after ${first}`, late > 0 && waited].filter(Boolean);
  const when = late === 0 && first ? ` after ${first}` : parts.length > 0 ? `: ${parts.join(", ")}` : "";
  if (others > times.length) return `${when}. The rest will receive it once they are reachable.`;
  return `${when}, ${repeated > 0 ? count(repeated, "duplicate") : "no duplicates"}.`;
}
