// The list of members, to sort, filter and search.

import { find, isMark, make, set, write } from "./dom.js";
import { List } from "./list.js";
import { ago, number, oneLine, quoted, roundTrip, STATUS } from "./words.js";

/** For the order by name: node-9 comes before node-10. */
function sortable(member) {
  if (member.sorted?.name !== member.name) {
    const key = member.name.toLowerCase().replace(/\d+/g, (digits) => digits.padStart(12, "0"));
    member.sorted = { name: member.name, key };
  }
  return member.sorted.key;
}

const byName = (one, other) => (sortable(one) < sortable(other) ? -1 : 1);
const TROUBLE = { failed: 0, suspect: 1, alive: 2, left: 3 };
const lastChange = (member) => member.story.at(-1)?.time ?? 0;

const ORDER = {
  name: byName,
  state: (one, other) => TROUBLE[one.shown] - TROUBLE[other.shown] || byName(one, other),
  change: (one, other) => lastChange(other) - lastChange(one) || byName(one, other),
};

export class Members {
  /** `choose(member, isMark)` hears the choice; with Control or Shift, or with the space bar, a member is marked. */
  constructor(cluster, choose) {
    Object.assign(this, { cluster, choose, status: "", marked: new Set() });
    this.list = new List(find("member-list"), {
      label: "Members", columns: ["state", "name", "note"], empty: "No matching members.",
      fill: (cells, member, row) => this.fill(cells, member, row),
      choose: (member, event) => choose(member, event.type === "click" && isMark(event)),
    });
    find("member-list").addEventListener("keydown", (event) => this.mark(event));
    for (const id of ["member-search", "member-order"]) find(id).addEventListener("input", () => this.refresh());
    this.filters = ["", ...Object.keys(STATUS)].map((status) => this.filter(status));
  }

  filter(status) {
    const button = make("button", { type: "button", className: "filter", ariaPressed: String(status === "") });
    button.title = status ? `Show only members that are ${status}: ${STATUS[status]}` : "Show all members";
    button.addEventListener("click", () => this.only(status));
    find("member-filters").append(button);
    return { status, button };
  }

  /** Shows only members in one state, or all. */
  only(status) {
    this.status = status;
    this.filters.forEach(({ status: other, button }) => (button.ariaPressed = String(other === status)));
    this.refresh();
  }

  mark(event) {
    if (event.key !== " " || !this.list.chosen) return;
    event.preventDefault();
    this.choose(this.list.chosen, true);
  }

  /** Sorts only if something is different: this is called several times a second. */
  refresh(chosen = this.list.chosen) {
    const wanted = [this.status, ...["member-search", "member-order"].map((id) => find(id).value)].join("\n");
    const { version } = this.cluster;
    if (wanted === this.wanted && version === this.version) return this.list.show(this.list.items, chosen);
    if (wanted !== this.wanted) this.list.toTop();
    Object.assign(this, { wanted, version });
    return this.sort(chosen);
  }

  sort(chosen) {
    const all = this.cluster.shown();
    for (const { status, button } of this.filters) {
      const amount = status ? all.filter((member) => member.shown === status).length : all.length;
      write(button, `${status || "all"} ${number(amount)}`);
    }
    const words = find("member-search").value.toLowerCase().split(/\s+/).filter(Boolean);
    const hasStatus = (member) => !this.status || member.shown === this.status;
    const hasWords = (member) => words.every((word) => text(member).includes(word));
    const self = all.find((member) => member.isSelf);
    write(find("member-distance"), self ? `round trip from ${quoted(self.name, 20)}` : "");
    this.list.show(all.filter(hasStatus).filter(hasWords).sort(this.order()), chosen);
  }

  order() {
    const far = (member) => (member.isSelf ? 0 : this.cluster.distance(member) ?? Infinity);
    const byDistance = (one, other) => far(one) - far(other) || byName(one, other);
    return ORDER[find("member-order").value] ?? byDistance;
  }

  /** What is wrong with a member, and since when. */
  trouble(member) {
    const { cluster } = this;
    if (cluster.hasEnded(member) && member.shown !== "failed") return "process exited";
    const since = cluster.since(member);
    const when = since ? ` ${ago((cluster.time ?? cluster.now()) - since)}` : "";
    return member.shown === "alive" ? "" : `${member.shown}${when}`;
  }

  fill([state, name, note], member, row) {
    set(state, "className", `state ${this.cluster.look(member)}`);
    write(name, oneLine(member.name, 80));
    const time = this.cluster.distance(member);
    const distance = time ? roundTrip(time) : "";
    write(note, this.trouble(member) || (member.isSelf ? "this agent" : distance));
    row.classList.toggle("marked", this.marked.has(member));
    set(row, "title", `${oneLine(member.name)}: ${STATUS[member.shown]}`);
  }
}

/** All that can be searched for, in small letters. */
function text(member) {
  const tags = Object.entries(member.tags ?? {}).map(([key, value]) => `${key}=${value}`);
  return [member.name, member.address, member.id, ...tags].join(" ").toLowerCase();
}
