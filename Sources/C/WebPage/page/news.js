// Three lists of what happens: changes of members, messages, and the log of the watched agent.

import { KEPT } from "./cluster.js";
import { find, set, write } from "./dom.js";
import { List } from "./list.js";
import { CHANGE, clock, milliseconds, moment, oneLine } from "./words.js";

const MARKS = {
  joined: "alive", recovered: "alive", returned: "alive", merged: "alive", updated: "alive",
  suspected: "suspect", failed: "failed", ended: "failed",
};

export class News {
  /** `choose(member)` chooses the member of an entry, `show(time)` winds the page back to one. */
  constructor(cluster, choose, show) {
    this.cluster = cluster;
    this.events = new List(find("event-list"), {
      label: "Events", columns: ["time", "state", "name", "text"],
      fill: (cells, event, row) => fillEvent(cells, event, row, cluster),
      choose: (event) => {
        choose(event.member, false, true);
        show(event.time);
      },
    });
    this.messages = new List(find("message-list"), {
      label: "Messages", columns: ["time", "name", "topic", "text"], fill: fillMessage,
      empty: "No messages yet. To see a topic or a Redis channel here, start the agent with --topic NAME.",
      choose: (message) => this.read(message, choose),
    });
    this.logs = new List(find("log-list"), {
      label: "Log", columns: ["time", "text"], fill: fillLog, height: 42, empty: "The agent has logged nothing yet.",
      choose: (entry) => write(find("log-text"), entry.text),
    });
  }

  /** The whole text of a message, below the list. */
  read(message, choose) {
    const delay = message.time - message.sentAt;
    const facts = [clock(message.time)];
    if (delay >= 0) facts.push(`latency ${milliseconds(delay)}`);
    write(find("message-text"), `${facts.join(", ")}\n${message.text.slice(0, 20_000)}`);
    if (message.member) choose(message.member, false, true);
  }

  refresh() {
    const { time, news, messages, gaps, logs, watchedSince } = this.cluster;
    const begin = watchedSince ? ` since ${moment(watchedSince, this.cluster.now())}, when this page's server started` : " yet";
    this.events.empty = `No membership changes${begin}.`;
    const until = (list) => (time === null ? list : list.filter((entry) => entry.time <= time));
    const heard = () => until(gaps.length > 0 ? [...messages, ...gaps].sort((one, other) => one.time - other.time) : messages);
    // All events stay, so that a click leads to any of them.
    const lists = [[this.events, () => news], [this.messages, heard], [this.logs, () => until(logs)]];
    for (const [list, entries] of lists) if (list.element.offsetParent) list.show(entries().toReversed());
  }
}

/** Events after the moment on the screen are pale. */
function fillEvent([time, state, name, text], event, row, cluster) {
  row.classList.toggle("later", cluster.time !== null && event.time > cluster.time);
  write(time, moment(event.time, cluster.now()));
  set(state, "className", `state ${MARKS[event.change] ?? "left"}`);
  write(name, oneLine(event.name, 60));
  write(text, CHANGE[event.change] ?? event.change);
  const hint = event.time < cluster.now() - KEPT ? "" : ". Click to replay";
  set(row, "title", `${oneLine(event.name)} ${text.textContent}${hint}`);
}

function fillMessage([time, name, topic, text], message, row) {
  const marks = `${message.isHistory ? "(history) " : ""}${message.isRepeated ? "(possible duplicate) " : ""}`;
  row.dataset.level = message.isGap ? "error" : "";
  write(time, clock(message.time));
  write(name, oneLine(message.name, 60));
  write(topic, message.isDirect ? "to this member" : oneLine(message.topic, 30));
  write(text, marks + oneLine(message.text));
}

function fillLog([time, text], entry, row) {
  write(time, clock(entry.time));
  write(text, oneLine(entry.text, 300));
  row.dataset.level = entry.level;
  row.title = entry.text;
}
