// Messages on their way through the tree, slowed down so that an eye can follow.

import { way } from "./links.js";
import { inParts } from "./paint.js";

/** How long the longest way takes on the screen, in milliseconds. */
const TRAVEL = 1800;
const FADE = 600;

/** More at once would be a flicker. */
const MOST_WAVES = 5;
const MOST_STEPS = 2000;
const PAUSE = 400;

/** How many messages are left out is told for this time, in milliseconds. */
const COUNTED = 5000;

/** 1, 2, 5, 10, 20 …: a factor that can be said. */
function round(factor) {
  const power = 10 ** Math.floor(Math.log10(factor));
  return power * [5, 2, 1].find((digit) => digit * power <= factor);
}

export class Waves {
  constructor() {
    Object.assign(this, { list: [], slower: 1, isCalm: false, share: 1, since: 0, seen: 0, asked: 0 });
  }

  /**
   * Starts a message. One in the usual colour needs some distance to the one before; others were asked for: "sent" by a
   * button, or "accent" for a way that no message took.
   */
  start(sender, links, colour) {
    const now = performance.now();
    const isCrowded = this.isCrowded(now);
    this.count(now, !isCrowded);
    if (isCrowded && colour === "message") return;
    const { steps, length } = way(links, sender);
    if (steps.length === 0) return;
    this.slower = Math.max(1, round((TRAVEL * 1e6) / length));
    const { slower } = this;
    this.list.push({ sender, steps, slower, first: 0, began: now, length: (length * slower) / 1e6, colour });
  }

  isCrowded(now) {
    const steps = this.list.reduce((sum, wave) => sum + wave.steps.length, 0);
    const isFull = this.list.length >= (this.isCalm ? 1 : MOST_WAVES) || steps >= MOST_STEPS;
    return isFull || now - (this.list.at(-1)?.began ?? 0) < PAUSE;
  }

  /** Keeps `share`: one of how many messages is shown. */
  count(now, isSeen) {
    this.asked += 1;
    this.seen += isSeen ? 1 : 0;
    if (now - this.since < COUNTED) return;
    this.share = Math.round(this.asked / Math.max(1, this.seen));
    Object.assign(this, { since: now, asked: 0, seen: 0 });
  }

  /** Draws all messages of this moment; false when there is none. */
  draw(context, camera, size, colours) {
    const now = performance.now();
    this.list = this.list.filter((wave) => now - wave.began < wave.length + FADE);
    context.lineCap = "round";
    for (const colour of ["message", "accent", "sent"]) {
      const strokes = [[], [], [], []];
      for (const wave of this.list) if (wave.colour === colour) this.collect(wave, now - wave.began, strokes);
      context.strokeStyle = context.fillStyle = colours[colour];
      strokes.forEach((steps, age) => paint(context, camera, steps, age, size));
    }
    context.globalAlpha = 1;
    return this.list.length > 0;
  }

  /** Sorts the steps by age: 0 for those under way, then what fades. */
  collect(wave, elapsed, strokes) {
    const time = (nanoseconds) => (nanoseconds * wave.slower) / 1e6;
    if (this.isCalm) return strokes[1].push(...wave.steps.map((step) => ({ step })));
    while (wave.first < wave.steps.length && time(wave.steps[wave.first].end) + FADE < elapsed) wave.first += 1;
    for (let at = wave.first; at < wave.steps.length; at += 1) {
      const step = wave.steps[at];
      const [start, end] = [time(step.start), time(step.end)];
      if (start > elapsed) break;
      if (end > elapsed) strokes[0].push({ step, part: (elapsed - start) / (end - start) });
      else if (elapsed - end < FADE) strokes[1 + Math.floor((3 * (elapsed - end)) / FADE)].push({ step });
    }
    return undefined;
  }
}

/** Draws steps of one age: those under way with a tail, others whole, with a ring around the member they reached. */
function paint(context, camera, steps, age, size) {
  context.globalAlpha = [1, 0.8, 0.5, 0.2][age];
  context.lineWidth = Math.max(1.5, size * (age === 0 ? 0.55 : 0.35));
  const around = size + Math.max(1.5, size * 0.3);
  inParts(steps, (part) => {
    context.beginPath();
    part.forEach((step) => line(context, camera, step, age === 0));
    context.stroke();
    if (age === 0) return;
    context.beginPath();
    for (const { step } of part) circle(context, camera.right(step.to.x), camera.down(step.to.y), around);
    context.fill();
  });
}

function line(context, camera, { step: { from, to }, part = 1 }, hasTail) {
  const tail = hasTail ? Math.max(0, part - 0.5) : 0;
  context.moveTo(camera.right(from.x + (to.x - from.x) * tail), camera.down(from.y + (to.y - from.y) * tail));
  context.lineTo(camera.right(from.x + (to.x - from.x) * part), camera.down(from.y + (to.y - from.y) * part));
}

function circle(context, x, y, radius) {
  context.moveTo(x + radius, y);
  context.arc(x, y, radius, 0, 2 * Math.PI);
}
