// The panel that says what is wrong.

import { copied } from "./commands.js";
import { find, make, write } from "./dom.js";
import { troubles } from "./troubles.js";
import { clock } from "./words.js";

export class Wrong {
  /** `lead(members, status)` shows the members that an entry is about. */
  constructor(cluster, lead) {
    Object.assign(this, { cluster, lead, last: "" });
  }

  /** Writes the list anew only if it says something else, so that a button under the pointer stays where it is. */
  refresh() {
    const [time, list] = [this.past(), troubles(this.cluster)];
    write(find("troubles-title"), time === null ? "Problems" : `Problems at ${clock(time)}`);
    const text = JSON.stringify([time === null, list.map(({ members, ...words }) => words)]);
    if (text === this.last) return;
    this.last = text;
    const none = make("li", { textContent: time === null ? "None. The cluster is healthy." : "None." });
    find("trouble-list").replaceChildren(...(list.length > 0 ? list.map((entry) => this.entry(entry)) : [none]));
  }

  /** The moment on the screen, or null for the present. */
  past() {
    return this.cluster.time ?? this.cluster.savedAt;
  }

  /** An entry that leads to its members, with the next step. */
  entry({ level, text, detail, members = [], status, next, command }) {
    const words = make(members.length > 0 ? "button" : "span", { className: "plain", textContent: text });
    if (members.length > 0) words.addEventListener("click", () => this.lead(members, status));
    const more = detail ? make("p", { textContent: detail }) : "";
    const step = next && this.past() === null ? make("p", {}, `${next} `, command ? copied(command) : "") : "";
    return make("li", {}, make("span", { className: `state ${level}` }), make("div", {}, words, more, step));
  }
}
