// How the cluster is now, for those who do not look: the colour of the head, the title of the tab and its icon.

import { find } from "./dom.js";
import { strangers } from "./story.js";
import { number, oneLine } from "./words.js";

const COLOURS = { alive: "8a63c9", suspect: "d08700", failed: "d0342c" };

/**
 * The present state of a page that is open: the worst thing that is so, however far the page is wound back. A saved page has
 * no present.
 */
export function alarm(cluster) {
  const members = [...cluster.members.values()];
  const state = cluster.savedAt ? "shown" : "status";
  const amount = (status) => members.filter((member) => member[state] === status).length;
  const ended = members.filter((member) => member.status === "alive" && cluster.ended.has(member.id)).length;
  const others = strangers(cluster, cluster.savedAt ? cluster.shownLinks : cluster.links, state).length;
  return level({ failed: amount("failed") + ended + others, suspect: amount("suspect") }, cluster.staleSince() !== null);
}

/** The state of a hidden page, from /api/status or null. */
export function hiddenAlarm(status) {
  const { counts = {}, failedElsewhere = 0 } = status ?? {};
  return level({ ...counts, failed: counts.failed + failedElsewhere }, !status);
}

/** From the numbers of members, or without an answer. */
function level({ failed = 0, suspect = 0 }, isSilent) {
  if (isSilent) return { level: "failed", mark: "(no answer) " };
  if (failed > 0) return { level: "failed", mark: `(${number(failed)} failed) ` };
  return { level: suspect > 0 ? "suspect" : "alive", mark: "" };
}

/** Shows it. */
export function sound({ level: name, mark }, cluster) {
  const title = `${mark}${cluster ? `${oneLine(cluster, 60)} – ` : ""}Grapevine`;
  if (document.title !== title) document.title = title;
  if (document.body.dataset.level === name) return;
  document.body.dataset.level = name;
  find("icon").href = find("icon").href.replace(/%23\w{6}/, `%23${COLOURS[name]}`);
}
