// All about one member.

import { find, make } from "./dom.js";
import { way } from "./links.js";
import { seen, story } from "./story.js";
import { CHANGE, count, moment, oneLine, quoted, roundTrip, STATUS } from "./words.js";

export class Details {
  /** `choose(member)` goes to another member, `trace(member)` shows how its messages run. */
  constructor(cluster, choose, trace) {
    Object.assign(this, { cluster, choose, trace, panel: find("member"), last: "" });
  }

  /** Writes the panel anew only if it says something else: a button under the pointer stays where it is. */
  refresh(member) {
    const parts = member ? this.describe(member) : null;
    const text = JSON.stringify(parts, (key, value) => (key === "other" ? value.id : value));
    if (text === this.last) return;
    this.last = text;
    if (!parts) {
      const textContent = "Select a member in the graph or in the list.";
      this.panel.replaceChildren(make("p", { className: "hint", textContent }));
      return;
    }
    const [way, links] = [this.way(member, parts), this.links(parts)];
    const [failure, changes] = [lines("Failure detection", parts.failure), lines("Recent changes", parts.story)];
    const own = lines("Failures it observed", parts.seen);
    this.panel.replaceChildren(head(parts), failure, own, way, facts(parts), links, changes);
  }

  /** The contents of the panel, as plain values that can be compared. */
  describe(member) {
    const { id, run, name, address, tags, shown: status } = member;
    const distance = this.cluster.distance(member);
    const now = this.cluster.time ?? this.cluster.now();
    const since = this.cluster.since(member);
    const news = this.cluster.news.filter((entry) => entry.member === member && entry.time <= now).slice(-5).reverse();
    return {
      id, run, name, address, tags, status, distance, reach: this.reach(member), links: this.linked(member),
      since: since ? moment(since, now) : "",
      failure: status === "failed" ? story(this.cluster, member) : [],
      seen: seen(this.cluster, member),
      story: news.map((entry) => `${moment(entry.time, now)} ${CHANGE[entry.change] ?? entry.change}`),
    };
  }

  linked(member) {
    const links = (this.cluster.shownLinks?.list ?? []).filter((link) => !link.isOld);
    return links.filter((link) => link.a === member || link.b === member)
      .map(({ a, b, roundTrip: time, isTree }) => ({ other: a === member ? b : a, time, isTree }));
  }

  reach(member) {
    if (!this.cluster.shownLinks || member.shown !== "alive") return "";
    const { steps, length } = way(this.cluster.shownLinks, member);
    if (steps.length === 0) return "";
    const last = steps.reduce((late, step) => (step.end > late.end ? step : late));
    const others = count(steps.length, "other member");
    return `Its messages reach ${others} in about ${roundTrip(length)}, ${quoted(last.to.name)} last.`;
  }

  way(member, { reach }) {
    if (!reach) return "";
    const button = make("button", { type: "button", textContent: "Show message path" });
    button.addEventListener("click", () => this.trace(member));
    return make("p", {}, `${reach} `, button);
  }

  links({ links }) {
    const list = make("ul", { className: "links" });
    for (const { other, time, isTree } of links) {
      const button = make("button", { type: "button", className: "plain", textContent: oneLine(other.name, 40) });
      button.addEventListener("click", () => this.choose(other));
      list.append(make("li", {}, button, ` ${time ? roundTrip(time) : ""} ${isTree ? "" : "(backup)"}`));
    }
    return links.length > 0 ? make("div", {}, make("h4", { textContent: "Neighbours" }), list) : "";
  }
}

function head({ name, status, since }) {
  const meaning = status === "alive" ? "alive" : status ? `${status}: ${STATUS[status]}` : "not a member at this time";
  return make("div", { className: "head" },
    make("h3", { textContent: oneLine(name, 120) }),
    make("p", {}, make("span", { className: `state ${status}` }), meaning, since && `, since ${since}`));
}

function facts({ address, distance, tags, id, run }) {
  const list = make("dl");
  const rows = [
    ["address", address], ["round trip", distance && roundTrip(distance)], ...Object.entries(tags ?? {}),
    ["member", `${id}, survives a restart`], ["instance", run && `${run}, changes on restart`],
  ];
  for (const [name, value] of rows) {
    if (!value) continue;
    list.append(make("dt", { textContent: oneLine(name, 60) }), make("dd", { textContent: oneLine(value, 300) }));
  }
  return list;
}

function lines(title, texts) {
  if (texts.length === 0) return "";
  const list = make("ul", {}, ...texts.map((textContent) => make("li", { textContent })));
  return make("div", {}, make("h4", { textContent: title }), list);
}
