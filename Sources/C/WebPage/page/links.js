// The links between members, and the way of a message along them.

/** One link for the two accounts of its ends. */
function pairs(told, members) {
  const links = new Map();
  for (const [id, others] of Object.entries(told)) {
    const from = members.get(id);
    for (const [other, roundTrip, isTree] of from ? others : []) {
      const to = members.get(other);
      if (to && to !== from) join(links, from, to, roundTrip, isTree);
    }
  }
  return links;
}

function join(links, from, to, roundTrip, isTree) {
  const [a, b] = from.number < to.number ? [from, to] : [to, from];
  const key = a.number * 1e6 + b.number;
  const link = links.get(key);
  if (!link) return links.set(key, { a, b, roundTrip: roundTrip || 0, isTree: Boolean(isTree), isOld: false });
  if (roundTrip) link.roundTrip = Math.min(roundTrip, link.roundTrip || Infinity);
  link.isTree ||= Boolean(isTree);
  return links;
}

/** How many round trips of a link are remembered. The server tells links every ten seconds, and more often if they change. */
const READINGS = 6;

/**
 * The smallest of the last round trips. On quiet links an answer waits for up to 40 ms, so that others can travel with it:
 * that is no distance.
 */
export function least(value, { readings = [] } = {}) {
  const all = value ? [...readings, value].slice(-READINGS) : readings;
  return { readings: all, roundTrip: all.length > 0 ? Math.min(...all) : 0 };
}

/**
 * The links of an event. Members that cannot be asked keep the links among themselves, marked as old: so the lost part
 * of a cut cluster stays together on the screen.
 */
export function readLinks(data, members, before) {
  const links = pairs(data.members, members);
  const isMute = (member) => !(member.id in data.members) && member.status && member.status !== "left";
  const earlier = new Map((before?.list ?? []).map((link) => [link.a.number * 1e6 + link.b.number, link]));
  for (const [key, link] of links) Object.assign(link, least(link.roundTrip, earlier.get(key)));
  for (const [key, link] of earlier) {
    if (!links.has(key) && isMute(link.a) && isMute(link.b)) links.set(key, { ...link, isOld: true });
  }
  const { time, silent = [] } = data;
  const failures = steady(data.failures ?? {}, before?.failures ?? {});
  const ties = [...links].map(([key, link]) => `${key} ${link.isTree} ${link.isOld}`).sort();
  // All but the round trips and the time.
  const shape = JSON.stringify([ties, silent.toSorted(), Object.entries(failures).sort()]);
  return { time, list: [...links.values()], tellers: Object.keys(data.members), silent, failures, shape, ways: new Map() };
}

/** Members report how long ago something was, so each answer shifts its time by its delay: up to this, in milliseconds. */
const JITTER = 1000;

/** Returns the reported failures, with the times of the first report of each. */
function steady(failures, before) {
  const keep = (viewer) => (account) => {
    const old = before[viewer]?.find(({ id }) => id === account.id) ?? {};
    const same = ["suspected", "failed", "returned"].filter((name) => Math.abs(account[name] - old[name]) < JITTER);
    return { ...account, ...Object.fromEntries(same.map((name) => [name, old[name]])) };
  };
  return Object.fromEntries(Object.entries(failures).map(([viewer, list]) => [viewer, list.map(keep(viewer))]));
}

/** For each member its links that pass `isWanted`, as `{to, link}`. */
export function neighbours(links, isWanted) {
  const around = new Map();
  const add = (from, to, link) => {
    if (!around.has(from)) around.set(from, []);
    around.get(from).push({ to, link });
  };
  for (const link of links.list.filter(isWanted)) {
    add(link.a, link.b, link);
    add(link.b, link.a, link);
  }
  return around;
}

/**
 * The way of a message from its sender: steps `{from, to, link, start, end}` in nanoseconds, by their start. A step
 * takes half a round trip. Before the first messages have made a tree, several ways lead to a member; the one with the
 * fewest steps counts, which stays the same while round trips change.
 */
export function way(links, sender) {
  if (!links.ways.has(sender)) links.ways.set(sender, findWay(links, sender));
  return links.ways.get(sender);
}

function findWay(links, sender) {
  links.tree ??= neighbours(links, (link) => link.isTree && !link.isOld);
  const ends = new Map([[sender, 0]]);
  const steps = [];
  for (const [from, start] of ends) {
    for (const { to, link } of links.tree.get(from) ?? []) {
      if (ends.has(to)) continue;
      const end = start + Math.max(link.roundTrip, 1000) / 2;
      ends.set(to, end);
      steps.push({ from, to, link, start, end });
    }
  }
  steps.sort((one, other) => one.start - other.start);
  return { steps, length: Math.max(0, ...ends.values()) };
}
