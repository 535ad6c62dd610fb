// The picture of the cluster, in three layers: links, messages on their way, members with their names. So messages move
// below the names, and nothing else is drawn anew for them.

import { Camera } from "./camera.js";
import { Layout } from "./layout.js";
import { way } from "./links.js";
import { Labels, paintLinks, paintMembers, paintNames, paintRoundTrips, readColours, ring } from "./paint.js";
import { Waves } from "./waves.js";
import { number } from "./words.js";

/** How long a ring spreads around a member whose state has changed, in milliseconds. */
const RIPPLE = 1600;
const LARGE = 300;

/** Links before any are told. */
const NONE = { list: [], ways: new Map() };

export class Graph {
  constructor(cluster, canvases) {
    Object.assign(this, { cluster, canvases, top: canvases.at(-1) });
    Object.assign(this, { camera: new Camera(), layout: new Layout(), waves: new Waves() });
    Object.assign(this, { members: [], chosen: null, marked: new Set(), ripples: [], isStale: false, planned: null });
    const calm = matchMedia("(prefers-reduced-motion: reduce)");
    this.isCalm = calm.matches;
    calm.addEventListener("change", () => (this.isCalm = calm.matches));
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.recolour());
    this.recolour();
    // It is told the first size, too, before anything is drawn.
    new ResizeObserver(() => this.resize()).observe(this.top);
  }

  /** Plans the next frame. Frames follow while something moves, and none is drawn of a picture that stands still. */
  wake() {
    this.planned ??= requestAnimationFrame(() => {
      this.planned = null;
      if (this.frame()) this.wake();
    });
  }

  /** Whether members, links and names are to be drawn anew. */
  get isDirty() {
    return this.mustDraw;
  }

  set isDirty(value) {
    this.mustDraw = value;
    if (value) this.wake();
  }

  recolour() {
    this.colours = readColours();
    this.isDirty = true;
  }

  resize() {
    const { clientWidth: width, clientHeight: height } = this.top;
    const sharp = Math.min(devicePixelRatio, 2);
    for (const canvas of this.canvases) {
      canvas.width = width * sharp;
      canvas.height = height * sharp;
      canvas.getContext("2d").scale(sharp, sharp);
    }
    Object.assign(this.camera, { width, height });
    Object.assign(this.layout, { width, height });
    this.camera.follow(this.members, true);
    this.isDirty = true;
  }

  /** Members or links have changed. */
  refresh() {
    this.isStale = true;
    this.wake();
  }

  /** Whether a round trip is far from the one that was drawn: by a factor of 1.5, and by 1 ms. */
  hasOldTimes() {
    const drawn = new Map(this.drawnLinks?.list.map(({ a, b, roundTrip }) => [a.id + b.id, roundTrip]));
    return this.cluster.shownLinks.list.some(({ a, b, roundTrip }) => {
      const [low, high] = [roundTrip, drawn.get(a.id + b.id) ?? 0].sort((one, other) => one - other);
      return high > 1.5 * low && (low === 0 || high - low > 1e6);
    });
  }

  /** Shows a message on its way, if there is room for it, or somebody asked for it and it has a colour of its own. */
  message(sender, colour = "message") {
    const links = this.cluster.shownLinks;
    if (!sender?.shown || !links || document.hidden) return;
    this.waves.start(sender, links, colour);
    this.wake();
  }

  /** The legend of the moving lines. */
  speed() {
    const { slower, share } = this.waves;
    const part = share > 1 ? `1 of ${number(share)} messages` : "a message";
    return slower > 1 ? `${part}, slowed down ${number(slower)} times` : part;
  }

  ripple(member) {
    if (this.isCalm || this.ripples.length >= 200) return;
    this.ripples.push({ member, began: performance.now() });
    this.wake();
  }

  /** Draws what is different; returns whether something moves. */
  frame() {
    if (!this.cluster.isPresent || document.hidden) return false;
    if (this.rests()) return true;
    if (this.isStale) this.update();
    const moved = this.isCalm ? false : this.layout.step();
    const followed = this.camera.follow(this.members, this.isCalm);
    if (moved || followed || this.isDirty) this.draw();
    this.drawMoving();
    this.fadeLinks();
    return moved || followed || this.isMoving;
  }

  /** Links fade in while members go to new places: on the way there they would only be a tangle. */
  fadeLinks() {
    const opacity = String(this.layout.arrival() ** 3);
    if (opacity === this.opacity) return;
    this.opacity = opacity;
    for (const canvas of this.canvases.slice(0, 2)) canvas.style.opacity = opacity;
  }

  /** Large clusters are drawn 30 times a second: that is enough for the eye, and half the work. */
  rests() {
    const now = performance.now();
    if (this.members.length > LARGE && now - this.last < 25) return true;
    this.last = now;
    return false;
  }

  update() {
    this.isStale = false;
    this.members = this.cluster.shown();
    this.layout.update(this.members, this.cluster.shownLinks);
    if (this.isCalm) this.layout.settle(200);
    this.isDirty = true;
  }

  /** The radius of a member on the screen. */
  size() {
    return Math.min(11, Math.max(2.2, this.camera.scale * 7));
  }

  /** The links that messages of the chosen member run on, or else of the watched agent. */
  tree(links) {
    const sender = this.chosen?.shown === "alive" ? this.chosen : this.members.find((member) => member.isSelf);
    return new Set(sender ? way(links, sender).steps.map((step) => step.link) : []);
  }

  draw() {
    this.isDirty = false;
    const { camera, members, colours, chosen } = this;
    const [size, links] = [this.size(), this.cluster.shownLinks ?? NONE];
    const tree = this.tree(links);
    this.drawnLinks = links;
    const [below, , context] = this.canvases.map((canvas) => canvas.getContext("2d"));
    for (const layer of [below, context]) layer.clearRect(0, 0, camera.width, camera.height);
    paintLinks(below, camera, links, tree, size, colours);
    paintMembers(context, camera, members, size, colours, (member) => this.cluster.look(member));
    ring(context, camera, [...this.marked], size + 4, colours.accent, 3);
    if (chosen?.shown) ring(context, camera, [chosen], size + 4, colours.accent, 3);
    const labels = new Labels(context, camera, colours.panel);
    // The count of a message that was sent stands there.
    if (this.cluster.isPlayground()) labels.take(0, camera.height - 36, 460, 36, "count");
    if (members.length <= 150) labels.avoid(tree);
    paintNames(labels, members, chosen, size, colours);
    paintRoundTrips(labels, links, tree, chosen, colours);
  }

  drawMoving() {
    const context = this.canvases[1].getContext("2d");
    if (this.isMoving) context.clearRect(0, 0, this.camera.width, this.camera.height);
    this.waves.isCalm = this.isCalm;
    const hasWaves = this.waves.draw(context, this.camera, this.size(), this.colours);
    this.isMoving = this.drawRipples(context) || hasWaves;
  }

  drawRipples(context) {
    const now = performance.now();
    this.ripples = this.ripples.filter(({ began }) => now - began < RIPPLE);
    for (const { member, began } of this.ripples) {
      const part = (now - began) / RIPPLE;
      context.globalAlpha = 1 - part;
      ring(context, this.camera, [member], this.size() + 4 + 30 * part, this.colours[member.shown ?? "left"], 3);
    }
    context.globalAlpha = 1;
    return this.ripples.length > 0;
  }

  /** The member at a point of the screen, with some room for fingers. */
  at(x, y) {
    const far = (member) => Math.hypot(this.camera.right(member.x) - x, this.camera.down(member.y) - y);
    const nearest = this.members.reduce((best, member) => (best && far(best) <= far(member) ? best : member), null);
    return nearest && far(nearest) < this.size() + 10 ? nearest : null;
  }
}
