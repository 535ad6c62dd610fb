// How a failure was noticed, put together from what each member saw.

import { clock, count, milliseconds, names } from "./words.js";

/** Accounts that are this close together are about the same failure, in milliseconds. */
const SAME = 60_000;

/** Members that disagree for this long do not only wait for the news, in milliseconds. */
export const SETTLED = 10_000;

/**
 * The failures that members tell with their links, as of a time: `{id, name, failed, viewers}` for each failed member. Links
 * may be later than a moment of the past for which there are none.
 */
export function told({ members }, links, time) {
  const found = new Map();
  const until = Math.min(time ?? Infinity, links?.time ?? 0);
  const isSettled = (one) => one.failed && !(one.returned <= until) && until - one.failed > SETTLED;
  for (const [id, list] of Object.entries(links?.failures ?? {})) {
    for (const account of list.filter(isSettled)) {
      if (!found.has(account.id)) found.set(account.id, { ...account, viewers: [] });
      if (members.has(id)) found.get(account.id).viewers.push(members.get(id));
    }
  }
  return [...found.values()].filter(({ viewers }) => viewers.length > 0);
}

/** Failed members that the watched agent does not know, by the name of the state that counts: `status` or `shown`. */
export const strangers = (cluster, links, state) =>
  told(cluster, links, state === "shown" ? cluster.time : null).filter(({ id }) => !cluster.members.get(id)?.[state]);

const begin = (account) => account.suspected ?? account.failed;

/**
 * How each member saw the latest failure of one: `{viewer, suspected, failed, returned}`, in milliseconds since 1970. The
 * member that noticed first is the first; ids break ties.
 */
export function accounts(cluster, member) {
  const until = cluster.time ?? Infinity;
  const find = (...changes) => member.story.findLast((entry) => changes.includes(entry.change) && entry.time <= until);
  const failed = find("failed")?.time;
  if (!failed) return [];
  const near = (time) => (time && Math.abs(time - failed) < SAME ? time : undefined);
  const self = cluster.shown().find((one) => one.isSelf);
  const own = { viewer: self, suspected: near(find("suspected")?.time), failed };
  const told = Object.entries(cluster.shownLinks?.failures ?? {}).flatMap(([id, list]) => {
    const [viewer, account] = [cluster.members.get(id), list.find((one) => one.id === member.id)];
    return viewer && near(account?.failed) ? [{ ...account, viewer }] : [];
  });
  return [...(self ? [own] : []), ...told].sort((a, b) => begin(a) - begin(b) || (a.viewer.id < b.viewer.id ? -1 : 1));
}

/** What happened, in sentences, the earliest first. */
export function story(cluster, member) {
  const list = accounts(cluster, member);
  if (list.length === 0) return [];
  const [steps, ended] = [[], cluster.ended.get(member.id)];
  // A page that was opened later does not know when.
  const isFirst = list.every((one) => ended <= begin(one));
  if (ended && isFirst) steps.push([ended, "its process exited, not yet detected."]);
  const suspicions = list.filter((one) => one.suspected);
  if (suspicions.length > 0) steps.push([suspicions[0].suspected, `${names([suspicions[0].viewer])} received no response from it.`]);
  if (suspicions.length > 1) steps.push([suspicions.at(-1).suspected, `${count(suspicions.length, "member")} suspected it.`]);
  const times = list.map((one) => one.failed).sort((one, other) => one - other);
  steps.push([times[0], "the suspicion timed out, and it was declared failed."]);
  if (times.length > 1) steps.push([times.at(-1), `${count(times.length, "member")} knew of the failure.`]);
  steps.sort(([one], [other]) => one - other);
  const after = (time) => (time === steps[0][0] ? clock(time) : `${milliseconds(time - steps[0][0])} later`);
  return steps.map(([time, text]) => `${after(time)}: ${text}`);
}

/** Who noticed first and how fast all others knew, in a sentence; empty if only the watched agent told. */
export function spread(cluster, member) {
  const list = accounts(cluster, member);
  if (list.length < 2) return "";
  const [first] = list;
  const last = Math.max(...list.map((one) => one.failed));
  const [name, time] = [names([first.viewer]), milliseconds(last - begin(first))];
  return `${name} received no response from it at ${clock(begin(first))}. ${time} later, ${count(list.length, "member")} knew of the failure.`;
}

/** The failures that a member saw itself, in sentences: in a cut, these are the members on the other side. */
export function seen(cluster, member) {
  const list = (cluster.shownLinks?.failures?.[member.id] ?? []).filter((one) => one.failed);
  const cuts = [...Map.groupBy(list, (one) => Boolean(one.returned))];
  return cuts.map(([isOver, group]) => {
    const began = `${names(group)} failed at ${clock(Math.min(...group.map((one) => one.failed)))}`;
    return isOver ? `${began}, and responded again at ${clock(Math.max(...group.map((one) => one.returned)))}.` : `${began}.`;
  });
}
