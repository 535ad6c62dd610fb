// Buttons that do things to the cluster. They only exist when the server says that this is a playground.

import { find, make, write } from "./dom.js";
import { Race } from "./race.js";
import { quoted } from "./words.js";

/** What the buttons do to a member, and in which states its process has to be for that. */
const MEMBER = [
  { do: "kill", text: "Kill", needs: ["running", "paused"], hint: "Kill the process, as in a crash" },
  { do: "restart", text: "Restart", needs: ["ended"], hint: "Restart the process" },
  { do: "pause", text: "Pause", needs: ["running"], hint: "Suspend the process, as on an overloaded machine" },
  { do: "resume", text: "Resume", needs: ["paused"], hint: "Resume the process" },
];

const PAST = "Not available in a replay: press Back to now first";

export class Playground {
  /**
   * `chosen()` and `marked()` tell on which members the buttons act, `choose(member)` chooses one, `say(text)` tells what
   * came of it.
   */
  constructor(element, forTuples, cluster, { chosen, marked, choose, say }) {
    Object.assign(this, { element, forTuples, cluster, chosen, marked, choose, say, processes: {}, isCut: true });
    this.race = new Race();
    find("stage").append(this.race.element);
  }

  /** Shows the buttons or not. The demo tells when a process changes; how they are now, it is asked. */
  show(isShown) {
    if (isShown) this.act({ do: "look" });
    if (Boolean(this.element.firstChild) === isShown) return;
    this.buttons = [];
    this.element.replaceChildren(...(isShown ? [this.memberButtons(), this.clusterButtons()] : []));
    this.forTuples.replaceChildren(...(isShown ? [this.tuple()] : []));
    this.element.hidden = !isShown;
    document.body.classList.toggle("demo", isShown);
    if (isShown) this.refresh();
  }

  /** Whether a message was sent with the button of this page: it is shown even if there are too many to show all. */
  isOwn({ member, text }) {
    const isOwn = this.sent?.member === member?.id && this.sent?.text === text;
    if (isOwn) this.sent = null;
    return isOwn;
  }

  /** The chosen member, or else the watched one. */
  member() {
    const chosen = this.chosen();
    return chosen?.shown ? chosen : this.cluster.shown().find((member) => member.isSelf);
  }

  refresh() {
    if (!this.element.firstChild) return;
    this.begin();
    const [member, amount] = [this.member(), this.marked().length];
    write(this.target, quoted(member?.name, 20));
    write(this.cut, amount > 0 ? `Isolate ${amount} marked` : "Partition");
    for (const { button, hint, obstacle } of this.buttons) {
      const reason = this.cluster.time === null ? obstacle(member) : PAST;
      Object.assign(button, { disabled: Boolean(reason), title: reason || hint });
    }
  }

  /** Begins with a member that all buttons work on. */
  begin() {
    const first = this.cluster.shown().find((member) => !member.isSelf && member.shown === "alive");
    if (this.hasBegun || !first) return;
    this.hasBegun = true;
    if (!this.chosen()) this.choose(first);
  }

  /** Why a process cannot be used; empty if it can. */
  obstacle(member, needs) {
    const state = this.processes[member?.id] ?? needs[0];
    return needs.includes(state) ? "" : `${quoted(member?.name, 20)} is ${state}`;
  }

  /** Takes the states of processes, which the demo tells when they change. */
  take({ processes = {}, isCut = true }) {
    Object.assign(this, { processes, isCut });
    this.cluster.setProcesses(processes);
  }

  async act(request) {
    const headers = { "X-Grapevine": "demo", "Content-Type": "application/json" };
    const answer = await fetch("/api/demo", { method: "POST", headers, body: JSON.stringify(request) })
      .then((response) => response.json()).catch(() => ({ error: "The server did not respond." }));
    this.take(answer);
    if (request.do === "look") return;
    if (answer.error) this.say(answer.error);
    this.refresh();
  }

  /** A button that is off while `obstacle(member)` gives a reason. */
  button(textContent, hint, action, obstacle = () => "") {
    const button = make("button", { type: action ? "button" : "submit", textContent });
    if (action) button.addEventListener("click", action);
    this.buttons.push({ button, hint, obstacle });
    return button;
  }

  message() {
    const text = make("input", { name: "text", value: "hello", required: true, maxLength: 500, ariaLabel: "Message" });
    const obstacle = (member) => this.obstacle(member, ["running"]);
    const send = this.button("Send", "Broadcast a message from this member", null, obstacle);
    send.className = "main";
    return this.form([text, send], () => {
      this.sent = { member: this.member()?.id, text: text.value };
      this.act({ do: "send", ...this.sent });
    });
  }

  tuple() {
    const key = make("input", { value: "colour", required: true, maxLength: 200, ariaLabel: "Tuple key" });
    const value = make("input", { value: "green", ariaLabel: "Tuple value" });
    const put = this.button("Put tuple", "Write a key-value pair that is replicated to all members");
    return this.form([key, value, put], () => this.act({ do: "put", key: key.value, value: value.value }));
  }

  form(parts, action) {
    const form = make("form", { className: "group" }, ...parts);
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      action();
    });
    return form;
  }

  memberButtons() {
    this.target = make("span", { className: "target" });
    const act = (what) => () => this.act({ do: what, member: this.member()?.id });
    const isWatched = "This member serves the page: select another member";
    const buttons = MEMBER.map(({ do: what, text, needs, hint }) =>
      this.button(text, hint, act(what), (member) => (member?.isSelf ? isWatched : this.obstacle(member, needs))));
    return make("div", { className: "group" }, this.target, this.message(), ...buttons);
  }

  clusterButtons() {
    const add = this.button("Add", "Start one more member", () => this.act({ do: "add" }));
    const obstacle = () => (this.isCut ? "" : "There is no partition");
    const heal = this.button("Heal", "End the partition", () => this.act({ do: "heal" }), obstacle);
    const hint = "Split the network in two. Ctrl-click members to choose which are isolated.";
    this.cut = this.button("", hint, () => this.act({ do: "cut", members: this.half().map((member) => member.id) }));
    return make("div", { className: "group" }, add, this.cut, heal);
  }

  /** The marked members, or those on the right half of the picture, which the watched one is not among. */
  half() {
    if (this.marked().length > 0) return this.marked();
    const living = this.cluster.shown().filter((member) => member.shown === "alive");
    const self = living.find((member) => member.isSelf);
    const far = (member) => Math.hypot(member.x - self.x, member.y - self.y);
    return self ? living.sort((one, other) => far(other) - far(one)).slice(0, Math.floor(living.length / 2)) : [];
  }
}
