// The last minutes as a line that can be wound back. The picture then shows that time, and goes on from there.

import { across, area, clean } from "./chart.js";
import { KEPT } from "./cluster.js";
import { find, write } from "./dom.js";
import { MESSAGES, rate, smooth } from "./figures.js";
import { ago, clock, duration, figure } from "./words.js";

const COLOUR = { suspected: "suspect", failed: "failed", ended: "failed", left: "left", forgotten: "left" };

/** How long before and after an event the page shows the past, in milliseconds. */
const AHEAD = 1000;
const AFTER = 7000;

/** How often the past moves on, in milliseconds. */
const STEP = 200;

export class Timeline {
  /** `look(time)` puts a time on the screen, or the present with null. */
  constructor(cluster, graph, look) {
    Object.assign(this, { cluster, graph, look, slider: find("slider"), time: null, end: Infinity, isPaused: false });
    this.slider.min = -KEPT / 1000;
    this.slider.addEventListener("input", () => this.wind(Number(this.slider.value) * 1000));
    find("to-now").addEventListener("click", () => this.wind(0));
    find("pause").addEventListener("click", () => this.pause());
  }

  /** Shows something that happened once more, and then the present; false if it is too old. */
  show(time) {
    if (time < this.cluster.now() - KEPT) return false;
    this.wind(time - AHEAD - this.cluster.now());
    this.end = Math.min(time + AFTER, this.end);
    return true;
  }

  /** Goes to a time before now, in negative milliseconds, and stays that far behind. */
  wind(back) {
    this.end = this.cluster.savedAt ?? Infinity;
    this.time = back < 0 ? this.cluster.now() + back : null;
    this.began = performance.now();
    this.from = this.time;
    clearInterval(this.clock);
    if (this.time !== null) this.clock = setInterval(() => this.step(), STEP);
    this.tell();
  }

  pause() {
    this.isPaused = !this.isPaused;
    this.wind(this.time === null ? -1000 : this.time - this.cluster.now());
  }

  /** The wound back time runs on like the present. */
  step() {
    if (!this.isPaused) this.time = this.from + performance.now() - this.began;
    if (this.time < this.cluster.now() - KEPT) this.wind(-KEPT);
    if (this.time > this.end && !this.isPaused) this.wind(0);
    else this.tell();
  }

  tell() {
    const back = this.time === null ? 0 : this.time - this.cluster.now();
    if (this.time === null) this.isPaused = false;
    this.slider.value = back / 1000;
    this.slider.ariaValueText = back < 0 ? ago(-back) : "now";
    this.sayWhen(back);
    find("time").classList.toggle("back", back < 0);
    find("to-now").disabled = back >= 0;
    write(find("pause"), this.isPaused ? "Continue" : "Freeze");
    write(find("to-now"), this.cluster.savedAt ? "To the end" : "Back to now");
    this.look(this.time);
  }

  sayWhen(back) {
    const { savedAt } = this.cluster;
    const stale = this.cluster.staleSince();
    const present = savedAt ? `End of recording, ${clock(savedAt)}` : "Live";
    const last = stale === null ? present : `Last known: ${stale ? clock(stale) : "nothing"}`;
    const distance = savedAt ? `${duration(-back)} before the end` : ago(-back);
    write(find("when"), back < 0 ? `Showing ${clock(this.time)}, ${distance}` : last);
  }

  refresh() {
    if (this.time === null) this.sayWhen(0);
    const [sheet, now, { colours }] = [clean(find("past")), this.cluster.now(), this.graph];
    const say = (value) => `${figure(value)}/s`;
    area(sheet, smooth(rate(this.cluster.counters, MESSAGES)), now, { colours, colour: colours.message, say, least: 1 });
    const { context, width, height } = sheet;
    for (const { time, change } of this.cluster.news) {
      const bad = COLOUR[change];
      context.fillStyle = colours[bad ?? "alive"];
      context.fillRect(across(time, now, width) - 1, bad ? height * 0.35 : 0, 2, height * (bad ? 0.65 : 0.35));
    }
  }
}
