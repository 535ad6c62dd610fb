// The first place of each member: the tree of links as rings around its root.

import { neighbours } from "./links.js";

export const LENGTH = 34;

/** A number from 0 to 1 that is the same for the same member at each visit. */
const chance = (member) => ((parseInt(member.id.slice(-7), 16) || member.number) * 1.618034) % 1;

const isGone = (member) => member.shown === "failed" || member.shown === "left";

/**
 * The links that hold the picture together, as trees `{member, children, weight}`, the largest first: from the watched
 * agent on, a member hangs on the first one that reaches it.
 */
export function forest(members, links) {
  const around = neighbours(links, (link) => link.isTree || link.isOld);
  const rest = neighbours(links, (link) => !link.isTree && !link.isOld);
  const seen = new Set();
  const roots = [];
  for (const member of [...members].sort((one, other) => other.isSelf - one.isSelf || one.number - other.number)) {
    if (!seen.has(member)) roots.push(grow(member, seen, around, rest));
  }
  return roots.sort((one, other) => other.weight - one.weight);
}

/** A tree from its root on. Spare links serve where the tree of messages has a hole. */
function grow(member, seen, around, rest) {
  const root = { member, children: [], weight: 1 };
  const order = [root];
  seen.add(member);
  for (const links of [around, rest]) {
    for (let at = 0; at < order.length; at += 1) hang(order[at], links, seen, order);
  }
  for (const node of order.reverse()) {
    for (const child of node.children) node.weight += child.weight;
  }
  return root;
}

function hang(node, around, seen, order) {
  for (const { to } of around.get(node.member) ?? []) {
    if (seen.has(to) || !to.shown) continue;
    seen.add(to);
    const child = { member: to, children: [], weight: 1 };
    node.children.push(child);
    order.push(child);
  }
}

/** Gives trees that are gone as a whole a middle of their own, beside the others: `member.home`. */
export function chooseHomes(roots, isWide) {
  const gone = roots.filter((root) => isGone(root.member));
  const weight = (list) => Math.sqrt(list.reduce((sum, root) => sum + root.weight, 0));
  const far = LENGTH * (0.5 + 0.9 * (weight(roots.filter((root) => !gone.includes(root))) + weight(gone)));
  const [middle, aside] = [{ x: 0, y: 0 }, isWide ? { x: -far, y: 0 } : { x: 0, y: far }];
  for (const root of roots) each(root, (member) => (member.home = isGone(root.member) ? aside : middle));
}

function each(node, action) {
  action(node.member);
  for (const child of node.children) each(child, action);
}

/** Seats all members anew, each as near to where it was as the rings allow. */
export function seatAll(roots) {
  const seated = new Map();
  for (const root of roots) {
    const { home } = root.member;
    const before = seated.get(home) ?? 0;
    arrange(root, root.member, 0);
    seatAround(root, home, before);
    seated.set(home, before + root.weight);
  }
}

/** Sorts branches by the direction in which they are seen from the root. */
function arrange(node, root, direction) {
  const turn = ({ member }) => {
    const angle = Math.atan2(member.y - root.y, member.x - root.x) - direction;
    return Math.atan2(Math.sin(angle), Math.cos(angle)) || 0;
  };
  for (const child of node.children) child.turn = turn(child);
  node.children.sort((one, other) => one.turn - other.turn);
  for (const child of node.children) arrange(child, root, direction + child.turn);
}

/**
 * Rings around the root, with room for each branch in proportion to its members. Further roots come around those that
 * are `seated`, in the golden angle, like the seeds of a sunflower.
 */
function seatAround(root, home, seated) {
  const far = seated === 0 ? 0 : LENGTH * Math.sqrt(seated + root.weight);
  const middle = { x: home.x + far * Math.cos(seated * 2.4), y: home.y + far * Math.sin(seated * 2.4) };
  const seat = (node, from, to, ring) => {
    const angle = (from + to) / 2;
    node.member.x = middle.x + ring * LENGTH * Math.cos(angle);
    node.member.y = middle.y + ring * LENGTH * Math.sin(angle);
    let start = from;
    for (const child of node.children) {
      const end = start + ((to - from) * child.weight) / (node.weight - 1);
      seat(child, start, end, ring + 1);
      start = end;
    }
  };
  const first = root.children[0];
  const start = first ? first.turn - (Math.PI * first.weight) / (root.weight - 1) : 0;
  seat(root, start, start + 2 * Math.PI, 0);
}

/** A newcomer starts beside the member that it hangs on; all others stay. */
export function seatNewcomers(node, parent) {
  const { member } = node;
  if (Number.isNaN(member.x)) {
    const angle = 2 * Math.PI * chance(member);
    const near = parent ?? member.home;
    member.x = near.x + (LENGTH / 2) * Math.cos(angle);
    member.y = near.y + (LENGTH / 2) * Math.sin(angle);
  }
  for (const child of node.children) seatNewcomers(child, member);
}
