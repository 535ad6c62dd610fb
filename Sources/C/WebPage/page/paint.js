// Draws links, members and names on the canvas.

import { oneLine, roundTrip } from "./words.js";

const FONT = "12px system-ui, sans-serif";
const TURN = 2 * Math.PI;

/** The colours of the style sheet, so that dark and light are decided there alone. */
export function readColours() {
  const style = getComputedStyle(document.documentElement);
  const names = ["text", "soft", "panel", "tree", "spare", "alive", "suspect", "failed", "left", "message", "accent", "sent"];
  return Object.fromEntries(names.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]));
}

/** Links of the `tree`, a set, are thick; others only help when one of these breaks. */
export function paintLinks(context, camera, links, tree, size, colours) {
  const shown = links.list.filter((link) => link.a.shown && link.b.shown);
  const old = shown.filter((link) => link.isOld);
  const spare = Math.min(0.9, 60 / shown.length);
  const layers = [
    { list: shown.filter((link) => !tree.has(link) && !link.isOld), colour: colours.spare, width: 1, alpha: spare },
    { list: old, colour: colours.left, width: 1, alpha: 0.7, dash: old.length < 200 ? [3, 4] : [] },
    { list: shown.filter((link) => tree.has(link)), colour: colours.tree, width: size * 0.3, alpha: 1 },
  ];
  for (const { list, colour, width, alpha, dash = [] } of layers) {
    if (alpha > 0.05) stroke(context, camera, list, colour, Math.max(1, width), alpha, dash);
  }
}

/** Browsers draw a path of thousands of pieces more slowly than several short ones. */
export function inParts(list, draw) {
  for (let at = 0; at < list.length; at += 25) draw(list.slice(at, at + 25));
}

function stroke(context, camera, links, colour, width, alpha, dash) {
  context.strokeStyle = colour;
  context.lineWidth = width;
  context.globalAlpha = alpha;
  context.setLineDash(dash);
  inParts(links, (part) => {
    context.beginPath();
    for (const { a, b } of part) {
      context.moveTo(camera.right(a.x), camera.down(a.y));
      context.lineTo(camera.right(b.x), camera.down(b.y));
    }
    context.stroke();
  });
  context.setLineDash([]);
  context.globalAlpha = 1;
}

/** States differ by shape too: full, ringed, crossed out, hollow. `look(member)` is the state, or "beyond" a cut. */
export function paintMembers(context, camera, members, size, colours, look) {
  const by = Map.groupBy(members, look);
  fill(context, camera, by.get("alive"), size, colours.alive);
  const large = Math.max(size, members.length > 300 ? 3.2 : 4.5);
  fill(context, camera, by.get("suspect"), large, colours.suspect);
  ring(context, camera, by.get("suspect"), large + 3, colours.suspect, 1.5);
  fill(context, camera, by.get("failed"), large, colours.panel);
  ring(context, camera, by.get("failed"), large, colours.failed, 1.5);
  cross(context, camera, by.get("failed"), large * 0.5, colours.failed);
  fill(context, camera, by.get("beyond"), size * 0.6, colours.alive);
  ring(context, camera, by.get("beyond"), size, colours.failed, 1.5);
  fill(context, camera, by.get("left"), size * 0.8, colours.panel);
  ring(context, camera, by.get("left"), size * 0.8, colours.left, 1.5);
  ring(context, camera, members.filter((member) => member.isSelf), size + 4, colours.alive, 1.5);
}

function circles(context, camera, members, radius) {
  context.beginPath();
  for (const member of members) {
    const [x, y] = [camera.right(member.x), camera.down(member.y)];
    context.moveTo(x + radius, y);
    context.arc(x, y, radius, 0, TURN);
  }
}

function fill(context, camera, members = [], radius, colour) {
  context.fillStyle = colour;
  inParts(members, (part) => {
    circles(context, camera, part, radius);
    context.fill();
  });
}

export function ring(context, camera, members = [], radius, colour, width) {
  context.strokeStyle = colour;
  context.lineWidth = width;
  inParts(members, (part) => {
    circles(context, camera, part, radius);
    context.stroke();
  });
}

function cross(context, camera, members = [], radius, colour) {
  context.strokeStyle = colour;
  context.lineWidth = 1.5;
  inParts(members, (part) => {
    context.beginPath();
    for (const member of part) {
      const [x, y] = [camera.right(member.x), camera.down(member.y)];
      context.moveTo(x - radius, y - radius);
      context.lineTo(x + radius, y + radius);
      context.moveTo(x - radius, y + radius);
      context.lineTo(x + radius, y - radius);
    }
    context.stroke();
  });
}

/** Texts that find room, the most important first; none covers another one or a member. */
export class Labels {
  constructor(context, camera, ground) {
    Object.assign(this, { context, camera, ground, taken: new Map(), crossed: new Set() });
    Object.assign(context, { font: FONT, textAlign: "center", textBaseline: "middle" });
    Object.assign(context, { lineJoin: "round", lineWidth: 4 });
    this.take(0, 0, camera.width, 40, "caption");
    this.take(camera.width - 44, 0, 44, 110, "buttons");
  }

  /** The cells of 8 pixels that a rectangle touches. */
  cells(x, y, width, height) {
    const cells = [];
    for (let column = Math.floor(x / 8); column <= (x + width) / 8; column += 1) {
      for (let row = Math.floor(y / 8); row <= (y + height) / 8; row += 1) cells.push(column * 4099 + row);
    }
    return cells;
  }

  take(x, y, width, height, owner) {
    for (const cell of this.cells(x, y, width, height)) this.taken.set(cell, owner);
  }

  /** Texts keep off these links where they can. */
  avoid(links) {
    for (const { a, b } of links) {
      const [x, y] = [this.camera.right(a.x), this.camera.down(a.y)];
      const [dx, dy] = [this.camera.right(b.x) - x, this.camera.down(b.y) - y];
      const steps = Math.ceil(Math.hypot(dx, dy) / 6);
      for (let at = 0; at <= steps; at += 1) {
        this.crossed.add(Math.floor((x + (dx * at) / steps) / 8) * 4099 + Math.floor((y + (dy * at) / steps) / 8));
      }
    }
  }

  /** The cost of a place, or infinity if something else is there. A text stays where it was while that is no worse. */
  cost(place, index, x, y, width, owner) {
    const [left, top] = [x + place[0] - width / 2, y + place[1] - 7];
    if (left < 4 || left + width > this.camera.width - 4 || top < 3 || top + 17 > this.camera.height) return Infinity;
    const cells = this.cells(left, top, width, 14);
    if (cells.some((cell) => (this.taken.get(cell) ?? owner) !== owner)) return Infinity;
    return cells.filter((cell) => this.crossed.has(cell)).length + index / 4 - (owner.place === index ? 2 : 0);
  }

  /** Writes a text below, above or beside a point, or nothing if there is no room. */
  write(text, x, y, gap, colour, owner) {
    const width = this.context.measureText(text).width;
    const aside = width / 2 + gap + 3;
    const places = [[0, gap + 8], [0, -gap - 8], [aside, 0], [-aside, 0]];
    const costs = places.map((place, index) => this.cost(place, index, x, y, width, owner));
    const best = Math.min(...costs);
    if (best === Infinity) return;
    owner.place = costs.indexOf(best);
    this.put(text, x + places[owner.place][0], y + places[owner.place][1], width, colour);
  }

  put(text, x, y, width, colour) {
    this.take(x - width / 2, y - 7, width, 14, text);
    Object.assign(this.context, { strokeStyle: this.ground, fillStyle: colour });
    this.context.strokeText(text, x, y);
    this.context.fillText(text, x, y);
  }

  /** Writes on a link, and covers what is below. */
  writeOn(text, x, y, colour) {
    const width = this.context.measureText(text).width;
    if (this.cells(x - width / 2, y - 7, width, 14).some((cell) => this.taken.has(cell))) return;
    this.context.fillStyle = this.ground;
    this.context.fillRect(x - width / 2 - 2, y - 8, width + 4, 16);
    this.put(text, x, y, width, colour);
  }
}

const RANK = { suspect: 1, failed: 2, alive: 3, left: 4 };

export function paintNames(labels, members, chosen, size, colours) {
  const { camera } = labels;
  for (const member of members) {
    labels.take(camera.right(member.x) - size, camera.down(member.y) - size, 2 * size, 2 * size, member);
  }
  const rank = (member) => (member === chosen ? -1 : member.isSelf ? 0 : RANK[member.shown]);
  const sorted = [...members].sort((one, other) => rank(one) - rank(other) || one.number - other.number);
  for (const member of sorted.slice(0, members.length > 500 ? 80 : 200)) {
    const colour = member.shown === "alive" ? colours.text : colours.soft;
    labels.write(oneLine(member.name, 24), camera.right(member.x), camera.down(member.y), size + 2, colour, member);
  }
}

/** Round trips on the links of the chosen member, and on the whole tree of a small cluster. */
export function paintRoundTrips(labels, links, tree, chosen, colours) {
  const isSmall = tree.size < 12;
  const { camera } = labels;
  for (const link of links.list) {
    const isWanted = (isSmall && tree.has(link)) || (chosen && (link.a === chosen || link.b === chosen));
    if (!isWanted || link.isOld || !link.roundTrip || !link.a.shown || !link.b.shown) continue;
    const [x, y] = [camera.right((link.a.x + link.b.x) / 2), camera.down((link.a.y + link.b.y) / 2)];
    labels.writeOn(roundTrip(link.roundTrip), x, y, colours.soft);
  }
}
