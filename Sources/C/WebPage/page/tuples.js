// The shared settings of the cluster, by the beginning of their keys, with their changes.

import { find, make, write } from "./dom.js";
import { List } from "./list.js";
import { ago, bytes, count, number, oneLine } from "./words.js";

const GONE = { removed: "removed", expired: "TTL expired", departed: "its writer is gone" };

/** The key with which a member offers a role: the role, and the member's id. The value is internal. */
const OFFER = /^owners\/(.+)\/([0-9a-f]{16})$/s;

/** How long a change stands out, and a removed tuple stays in the list, in milliseconds. */
const FRESH = 30_000;

/** The server tells 1,000 tuples at most. Changes add to them until the page asks again. */
const MOST = 3000;
const MOST_FOLDERS = 12;

export class Tuples {
  constructor(cluster) {
    Object.assign(this, { cluster, folder: "", names: [], nameCount: 0, map: new Map(), total: 0, asked: 0, isStale: true });
    this.list = new List(find("tuple-list"), {
      label: "Tuples", columns: ["name", "text", "note"], fill: (cells, tuple, row) => this.fill(cells, tuple, row),
      choose: (tuple) => this.read(tuple),
    });
    find("tuple-search").addEventListener("input", () => this.open(this.folder));
    find("tuple-order").addEventListener("input", () => this.refresh());
  }

  wanted = () => find("tuple-search").value;

  /** Shows the keys that begin like this, with what is searched for in them. */
  open(folder) {
    this.folder = folder;
    this.list.toTop();
    this.load();
  }

  /** Asks for the tuples of the folder. An answer to an older question is left out. */
  async load() {
    this.isStale = false;
    const asked = (this.asked += 1);
    const [all, wanted] = [await ask(this.folder), this.wanted()];
    // The server tells the first ones of many. Others are found by their beginnings.
    const more = wanted && all.total > all.tuples.length ? await ask(this.folder + wanted) : { tuples: [] };
    if (asked !== this.asked) return;
    const before = this.map;
    const entry = (tuple) => [keyOf(tuple), { ...before.get(keyOf(tuple)), ...tuple }];
    Object.assign(this, { total: all.total, names: all.folders, nameCount: all.folderCount });
    this.map = new Map([...all.tuples, ...more.tuples].map(entry));
    this.refresh();
  }

  change(data) {
    const key = keyOf(data);
    if (!key.startsWith(this.folder)) return;
    if (!this.map.has(key) && !GONE[data.change]) this.total += 1;
    this.map.set(key, { ...data, changed: data.time, gone: GONE[data.change] });
    if (this.map.size <= MOST) return;
    this.map.clear();
    this.isStale = true;
  }

  refresh() {
    if (!this.list.element.offsetParent) return;
    if (this.isStale) this.load();
    const now = this.cluster.now();
    for (const [key, tuple] of this.map) if (tuple.gone && now - tuple.changed > FRESH) this.map.delete(key);
    const byChange = find("tuple-order").value === "change";
    const order = (one, other) => (byChange ? (other.changed ?? 0) - (one.changed ?? 0) : 0);
    const byKey = (one, other) => (keyOf(one) < keyOf(other) ? -1 : 1);
    const all = [...this.map.values()].sort((one, other) => order(one, other) || byKey(one, other));
    const wanted = this.wanted().toLowerCase();
    const texts = (tuple) => [keyOf(tuple), ...Object.values(this.offer(tuple) ?? {})];
    const found = all.filter((tuple) => texts(tuple).some((text) => text.toLowerCase().includes(wanted)));
    const none = this.total > all.length ? "No key has this prefix." : "No key contains this text.";
    this.list.empty = wanted ? none : "There are no tuples.";
    this.list.show(found, this.map.get(this.chosen));
    write(find("tuple-count"), this.amount(all.length, found.length));
    this.showFolders(all);
  }

  amount(known, found) {
    if (this.total > known) {
      const unseen = this.wanted() ? ` Substring search covers only ${number(known)} of them.` : "";
      return `${number(found)} of ${count(this.total, "tuple")}.${unseen} Type a key prefix to see more.`;
    }
    return found < known ? `${number(found)} of ${count(known, "tuple")}` : count(known, "tuple");
  }

  /** The next parts of the keys, as buttons: `service/`, `config/`. */
  showFolders(tuples) {
    const next = (tuple) => keyOf(tuple).slice(this.folder.length).match(/^\/*[^/]+\//)?.[0];
    // The agent knows those of all keys; changes may have brought others.
    const names = new Set([...this.names, ...tuples.map(next).filter(Boolean)]);
    const folders = [...names].slice(0, MOST_FOLDERS).map((name) => [name, this.folder + name]);
    const up = this.folder.replace(/[^/]+\/$/, "");
    if (this.folder) folders.unshift([`← ${up || "all keys"}`, up]);
    const more = Math.max(names.size, this.nameCount) - Math.min(names.size, MOST_FOLDERS);
    const text = JSON.stringify([folders, more]);
    if (text === this.folders) return;
    this.folders = text;
    const words = `and ${number(more)} more: type a prefix`;
    const hint = make("span", { className: "hint", textContent: words });
    find("tuple-folders").replaceChildren(
      ...folders.map(([name, target]) => this.button(name, target)), ...(more > 0 ? [hint] : []));
  }

  button(name, target) {
    const title = target ? `Show only keys that begin with ${oneLine(target)}` : "Show all keys";
    const button = make("button", { type: "button", className: "filter", textContent: oneLine(name, 24), title });
    button.addEventListener("click", () => this.open(target));
    return button;
  }

  /** The role and the host of a tuple with which a member offers a role, in words; null for other tuples. */
  offer(tuple) {
    const [, role, id] = tuple.key?.match(OFFER) ?? [];
    // The report of a removal does not say whether the tuple was ephemeral.
    if (!role || !(tuple.ephemeral || tuple.gone)) return null;
    const name = role.startsWith("jobs/") ? `job ${role.slice("jobs/".length)}` : `role ${role}`;
    return { role: name, host: `${tuple.gone ? "no longer " : ""}hosted by ${this.cluster.members.get(id)?.name ?? id}` };
  }

  fill([name, text, note], tuple, row) {
    const offer = this.offer(tuple);
    write(name, oneLine(offer?.role ?? keyOf(tuple), 120));
    if (offer) write(text, oneLine(offer.host));
    else write(text, tuple.gone ?? (isWhole(tuple) ? oneLine(valueOf(tuple)) : bytes(tuple.bytes)));
    write(note, tuple.changed ? ago(this.cluster.now() - tuple.changed) : "");
    row.classList.toggle("fresh", this.cluster.now() - tuple.changed < 2000);
    row.classList.toggle("gone", Boolean(tuple.gone));
  }

  /** Shows a tuple in full. Lists leave long values out, so the page asks for these. */
  async read(tuple) {
    const key = keyOf(tuple);
    this.chosen = key;
    const offer = this.offer(tuple);
    if (offer) return this.write(tuple, `${offer.role}, ${offer.host}`);
    this.write(tuple, isWhole(tuple) ? valueOf(tuple) : "…");
    if (isWhole(tuple)) return;
    const question = tuple.key === undefined ? `keyHex=${tuple.keyHex}` : `key=${encodeURIComponent(tuple.key)}`;
    const [found] = await lines(question);
    if (this.chosen !== key) return;
    if (!found || found.end) this.write(tuple, found ? "The tuple no longer exists." : "The agent did not respond. Click to retry.");
    else this.write(found, valueOf(found));
  }

  write(tuple, value) {
    const size = tuple.bytes === undefined ? "" : `, ${count(tuple.bytes, "byte")}`;
    const end = tuple.expiresAt ? `\nexpires at ${new Date(tuple.expiresAt).toLocaleString("en-GB")}` : "";
    write(find("tuple-text"), `${keyOf(tuple)}${size}${end}\n${value}`);
  }
}

/** The objects that the server answers with, one a line. */
async function lines(question) {
  const answer = await fetch(`/api/tuples?${question}`).then((one) => (one.ok ? one.text() : "")).catch(() => "");
  return answer.split("\n").filter(Boolean).map((line) => JSON.parse(line));
}

/** The tuples whose keys begin like this, and how many there are. */
async function ask(prefix) {
  const all = await lines(`prefix=${encodeURIComponent(prefix)}`);
  const { count: total = 0, folders = [], folderCount = 0 } = all.find((line) => line.end) ?? {};
  return { tuples: all.filter((line) => !line.end), total, folders, folderCount };
}

const keyOf = (tuple) => tuple.key ?? `hexadecimal ${tuple.keyHex}`;
const valueOf = (tuple) => tuple.value ?? (tuple.valueBase64 ? `base64 ${tuple.valueBase64}` : "");

/** Whether the value came with the list. */
const isWhole = (tuple) => tuple.value !== undefined || tuple.valueBase64 !== undefined || !tuple.bytes;
