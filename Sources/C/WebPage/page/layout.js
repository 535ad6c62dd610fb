// How the members move. Links of the tree pull like springs and members push each other away, so a change moves only
// what is near it, and the parts of a cut cluster drift apart.

import { push } from "./push.js";
import { chooseHomes, forest, LENGTH, seatAll, seatNewcomers } from "./seats.js";

const PUSH = 45;
const STILL = 0.004;

/** A first picture of more members than this is shown at once, and settles before the eyes. */
const LARGE = 200;

/** Frames that members take to their new places when much is different. */
const GLIDES = 40;

/** The part of the tree that is another one from which on the members are seated anew: pulling would tangle them. */
const MUCH = 0.25;
const TANGLED = 1.3;

export class Layout {
  constructor() {
    Object.assign(this, { members: [], springs: [], ties: new Set(), heat: 0, glides: 0, width: 1, height: 1 });
  }

  /** Takes other members or links over. */
  update(members, links) {
    const roots = links ? forest(members, links) : members.map((member) => ({ member, children: [], weight: 1 }));
    chooseHomes(roots, this.width > this.height);
    Object.assign(this, { members, roots, springs: [] });
    for (const root of roots) this.tie(root);
    const change = this.change();
    if (change > MUCH) this.seatAnew(roots);
    else if (change > 0) this.heat = Math.max(this.heat, 0.25 + change);
    for (const root of roots) seatNewcomers(root);
    for (const member of members) member.vx ??= member.vy ??= 0;
  }

  tie(node) {
    for (const child of node.children) {
      const pull = 1 / (Math.min(node.children.length, child.children.length) + 1);
      this.springs.push({ from: node.member, to: child.member, pull });
      this.tie(child);
    }
  }

  /** The share of the picture that has changed, from 0 to 1: ties between members, lost members, newcomers. */
  change() {
    const before = this.ties;
    const key = (one, other) => Math.min(one, other) * 1e6 + Math.max(one, other);
    const gone = this.members.filter((member) => member.home.x !== 0 || member.home.y !== 0);
    const pairs = this.springs.map(({ from, to }) => key(from.number, to.number));
    this.ties = new Set([...pairs, ...gone.map((member) => -member.number)]);
    const added = [...this.ties].filter((tie) => !before.has(tie)).length;
    const lost = before.size - (this.ties.size - added);
    const newcomers = this.members.filter((member) => Number.isNaN(member.x)).length;
    return Math.max(added, lost, newcomers) / Math.max(4, this.members.length);
  }

  /** Finds new places for all. Members that stood elsewhere go there instead of jumping. */
  seatAnew(roots) {
    const before = this.members.map(({ x, y }) => ({ x, y }));
    seatAll(roots);
    for (const member of this.members) member.vx = member.vy = 0;
    Object.assign(this, { heat: 1, glides: 0, isSeated: true });
    const isSeen = before.some(({ x }) => !Number.isNaN(x));
    if (isSeen || this.members.length < LARGE) this.settle(25);
    const ways = this.members.map((member, index) => ({ member, x: member.x, y: member.y, from: before[index] }));
    this.ways = ways.filter(({ from }) => !Number.isNaN(from.x));
    for (const { member, from } of this.ways) Object.assign(member, from);
    this.glides = this.ways.length > 0 ? GLIDES : 0;
  }

  /** How much of the way to their new places the members have behind them, from 0 to 1. */
  arrival = () => 1 - this.glides / GLIDES;

  glide() {
    for (const { member, x, y } of this.ways) {
      member.x += (x - member.x) / this.glides;
      member.y += (y - member.y) / this.glides;
    }
    this.glides -= 1;
    return true;
  }

  /** Moves everything at once, for at most `budget` milliseconds. */
  settle(budget) {
    const end = performance.now() + budget;
    while ((this.heat > STILL || this.glides > 0) && performance.now() < end) this.step();
  }

  /** One step of the movement; false when all stand still. */
  step() {
    if (this.glides > 0) return this.glide();
    if (this.heat <= STILL) return false;
    this.pull();
    push(this.members, this.heat * PUSH);
    this.move();
    this.heat *= 0.965;
    if (this.heat <= STILL) this.rest();
    return true;
  }

  /** Small changes can leave long links across the picture. When these are many, all members are seated anew. */
  rest() {
    const lengths = this.springs.map(({ from, to }) => Math.hypot(to.x - from.x, to.y - from.y));
    const length = lengths.reduce((sum, value) => sum + value, 0) / Math.max(1, lengths.length);
    if (this.isSeated) this.usual = length;
    this.isSeated = false;
    if (length > TANGLED * this.usual) this.seatAnew(this.roots);
  }

  pull() {
    for (const { from, to, pull } of this.springs) {
      const x = to.x + to.vx - from.x - from.vx || 0.1;
      const y = to.y + to.vy - from.y - from.vy;
      const far = Math.sqrt(x * x + y * y);
      const force = ((far - LENGTH) / far) * this.heat * pull * 0.5;
      from.vx += x * force;
      from.vy += y * force;
      to.vx -= x * force;
      to.vy -= y * force;
    }
  }

  /** A wide screen lets the picture grow wide. */
  move() {
    const right = Math.min(1, this.height / this.width);
    const down = Math.min(1, this.width / this.height);
    for (const member of this.members) {
      const pull = this.heat * (member.home.x === 0 && member.home.y === 0 ? 0.02 : 0.06);
      member.vx = (member.vx - (member.x - member.home.x) * pull * right) * 0.6;
      member.vy = (member.vy - (member.y - member.home.y) * pull * down) * 0.6;
      member.x += member.vx;
      member.y += member.vy;
    }
  }
}
