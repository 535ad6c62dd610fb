// Saves the last minutes as one HTML file that shows them anywhere: the page itself, and in it what the page knows.
//
// The server may have failed, so no file is requested from it. The whole script of the page is a function, `all`
// (PageScript.swift), whose text is saved.

import { KEPT } from "./cluster.js";
import { make } from "./dom.js";

/** The page before any script has changed it. */
const page = document.documentElement.cloneNode(true);

/** The latest messages are saved, and the links every so many milliseconds. */
const MOST_MESSAGES = 2000;
const LINKS = 5000;

/** Downloads the file. */
export function save(cluster) {
  const href = URL.createObjectURL(new Blob([file(cluster)], { type: "text/html" }));
  const name = new Date(cluster.now()).toISOString().slice(0, 19).replace("T", "-").replaceAll(":", "");
  make("a", { href, download: `grapevine-${name}.html` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/**
 * Returns the text of the file. Its policy allows only scripts and styles with a random nonce, and no network. Texts of users
 * are JSON without "<", so that they cannot end the script element.
 */
export function file(cluster) {
  const root = page.cloneNode(true);
  const nonce = crypto.getRandomValues(new Uint32Array(4)).join("");
  const policy = `default-src 'none'; img-src data:; style-src 'nonce-${nonce}'; script-src 'nonce-${nonce}'`;
  const rules = [...document.styleSheets].flatMap((sheet) => [...sheet.cssRules]);
  const data = JSON.stringify(events(cluster)).replaceAll("<", "\\u003c");
  const part = (tag, properties, text) => make(tag, { ...properties, textContent: text });
  root.querySelector("link[rel=stylesheet]").replaceWith(part("style", {}, rules.map((rule) => rule.cssText).join("\n")));
  root.querySelector("script").replaceWith(
    part("script", { type: "application/json", id: "recording" }, data), part("script", { type: "module" }, `(${all})();`));
  for (const element of root.querySelectorAll("style, script")) element.setAttribute("nonce", nonce);
  const meta = make("meta", { content: policy });
  meta.setAttribute("http-equiv", "Content-Security-Policy");
  root.querySelector("meta").after(meta);
  return `<!doctype html>\n${root.outerHTML}`;
}

/** What a server would tell a page that is opened now, and what this page remembers beyond that. */
function events(cluster) {
  const { agent, boot, control, messages, gaps, counters, oldLinks, logs, watchedSince: since } = cluster;
  const [now, members] = [cluster.now(), [...cluster.members.values()]];
  const isRecent = ({ time }) => time > now - KEPT;
  const past = [
    ...members.flatMap(changes), ...messages.filter(isRecent).slice(-MOST_MESSAGES).map(message),
    ...gaps.filter(isRecent).map((data) => ({ event: "gap", data })),
    ...counters.filter(isRecent).map((entry) => ({ event: "counters", data: grown(entry) })),
  ];
  const stale = cluster.staleSince();
  return [
    ["reset", { isSaved: true, time: now, at: boot ? (now - boot) * 1e6 : 0, control, since }],
    ...(agent ? [["agent", agent]] : []),
    ...members.filter((member) => member.status).map((member) => ["member", record(member, boot)]),
    ["past", { events: past }],
    ...spaced(oldLinks.filter(isRecent)).map((links) => ["links", told(links)]),
    ...logs.filter(isRecent).map((entry) => ["log", entry]),
    ["present", {}],
    ...(stale === null ? [] : [["silence", { since: stale }]]),
  ];
}

function record({ id, run, name, address, tags, isSelf, status, since, roundTrip }, boot) {
  return { id, member: run, name, address, tags, self: isSelf, status, since: boot && since ? (since - boot) * 1e6 : 0, roundTrip };
}

const changes = ({ id, run, name, story, before: first }) => story.map(({ time, change, status }, index) => {
  const before = index > 0 ? story[index - 1].status : first;
  return { event: "member", data: { id, member: run, name, time, change, status, before } };
});

function message({ run, name, time, sentAt, topic, sequence, text, isDirect, isHistory, isRepeated }) {
  const event = isDirect ? "direct" : "delivery";
  const marks = { history: isHistory || undefined, repeated: isRepeated || undefined };
  return { event: "message", data: { event, sender: run, name, time, sentAt, topic, sequence, payload: text, ...marks } };
}

/** Most counters are 0, which is what a missing one means. */
const grown = (entry) => Object.fromEntries(
  Object.entries(entry).filter(([, value]) => value !== 0)
    .map(([name, value]) => [name, value && typeof value === "object" ? grown(value) : value]));

/** Some of the states of the links, with the last one. */
function spaced(states) {
  const found = [];
  for (const state of states.toReversed()) if (!(found.at(-1)?.time - state.time < LINKS)) found.push(state);
  return found.reverse();
}

/** Links as the server tells them. */
function told({ time, list, tellers, silent, failures }) {
  const members = Object.fromEntries(tellers.map((id) => [id, []]));
  for (const { a, b, roundTrip, isTree, isOld } of list) {
    const [from, to] = a.id in members ? [a, b] : [b, a];
    if (!isOld) members[from.id].push([to.id, roundTrip, isTree ? 1 : 0]);
  }
  return { time, members, silent, failures };
}
