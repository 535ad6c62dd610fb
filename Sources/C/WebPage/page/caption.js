// Sentences about the picture: how the cluster is, and what has just happened.

import { median, travelled } from "./figures.js";
import { strangers } from "./story.js";
import { clock, count, milliseconds, names, number, quoted } from "./words.js";

/** Changes that come this close together make one sentence, which then stays for a while; in milliseconds. */
const TOGETHER = 600;
const STAY = 7000;

/** For one member, and for several. */
const SENTENCES = {
  joined: ["joined", "joined"],
  suspected: ["missed a probe", "missed a probe"],
  failed: ["is not responding", "are not responding"],
  left: ["left gracefully", "left gracefully"],
  recovered: ["is responding again", "are responding again"],
  returned: ["is responding again", "are responding again"],
  merged: ["is reachable again", "are reachable again: the partition has healed"],
};

export class Caption {
  constructor(element) {
    Object.assign(this, { element, changes: [] });
  }

  add(change, member) {
    if (!SENTENCES[change]) return;
    this.changes.push({ change, member });
    this.timer ??= setTimeout(() => this.tell(), TOGETHER);
  }

  /** The kind of change with the most members comes first. */
  tell() {
    const kinds = [...Map.groupBy(this.changes, ({ change }) => change)];
    kinds.sort((one, other) => other[1].length - one[1].length);
    const sentence = ([change, list]) => {
      const [one, several] = SENTENCES[change];
      if (list.length > 1) return `${number(list.length)} members ${several}.`;
      return `${quoted(list[0].member.name, 20)} ${one}.`;
    };
    this.say(kinds.slice(0, 2).map(sentence).join(" "));
    Object.assign(this, { changes: [], timer: null });
  }

  say(text) {
    this.element.textContent = text;
    clearTimeout(this.end);
    this.end = setTimeout(() => (this.element.textContent = ""), STAY);
  }
}

/** How many members live. Those that said goodbye are no members any more. */
function living(cluster) {
  const members = cluster.shown().filter((member) => member.shown !== "left");
  const alive = members.filter((member) => member.shown === "alive" && !cluster.hasEnded(member)).length;
  const are = alive === 1 ? "is" : "are";
  if (alive < members.length) return `${number(alive)} of ${count(members.length, "member")} ${are} alive.`;
  return members.length === 1 ? "1 member, alive." : `${count(members.length, "member")}, all alive.`;
}

/** Members that failed before the watched agent came. */
function missing(cluster) {
  const amount = strangers(cluster, cluster.shownLinks, "shown").length;
  return amount > 0 ? ` ${number(amount)} more ${amount === 1 ? "has" : "have"} failed, according to other members.` : "";
}

/** How old a message may be that tells how fast messages are, in milliseconds. */
const FRESH = 60_000;

/** One or two sentences for the head of the page. */
export function summary(cluster) {
  const here = living(cluster) + missing(cluster);
  const past = cluster.time ?? cluster.savedAt;
  if (past !== null) return `At ${clock(past)}: ${here}`;
  if (cluster.staleSince() !== null) return `Last known: ${here}`;
  const isNew = ({ time, member }) => time > cluster.now() - FRESH && !member?.isSelf;
  const heard = travelled(cluster.messages.filter(isNew).slice(-50), cluster.news);
  // The clocks tell whole milliseconds.
  const delay = Math.max(1, median(heard.map((message) => message.time - message.sentAt)));
  return heard.length > 0 ? `${here} Messages arrive within ${milliseconds(delay)}.` : here;
}

const SINCE = {
  failed: ["has failed", "have failed"], suspect: ["is suspected", "are suspected"], left: ["has left", "have left"],
  alive: ["is alive", "are alive"],
};

/** What is different now from the past on the screen: "gamay has failed, barbera has left"; empty if nothing is. */
export function sinceThen(cluster) {
  const changed = [...cluster.members.values()].filter((member) => member.status !== member.shown);
  const kinds = Object.entries(SINCE).map(([status, words]) => [changed.filter((one) => one.status === status), words]);
  const some = kinds.filter(([list]) => list.length > 0);
  return some.map(([list, [one, several]]) => `${names(list)} ${list.length > 1 ? several : one}`).join(", ");
}
