// The stream of server-sent events, which is opened again whenever it ends, and closed while nobody sees the page.

const EVENTS = [
  "reset", "agent", "member", "present", "past", "links", "message", "missed", "gap", "tuple", "counters",
  "log", "silence", "processes", "sent", "side",
];

/** The server tells something every two seconds: a stream that is silent for longer is dead even if the connection stands. */
const SILENCE = 10_000;
const CHECK = 4000;
const LONGEST_WAIT = 10_000;

export class Stream {
  /** `receive(event, data)` gets the events, `tell(state, wait, reason)` hears whether the page is connected. */
  constructor(address, receive, tell) {
    Object.assign(this, { address, receive, tell, wait: 500, source: null });
    if (!document.hidden) this.open();
    setInterval(() => this.check(), CHECK);
  }

  /** Lets the connection go until `open`. */
  close() {
    clearTimeout(this.planned);
    this.source?.close();
    this.source = null;
  }

  open() {
    this.close();
    this.heard = Date.now();
    this.source = new EventSource(this.address);
    this.source.onerror = () => this.retry();
    for (const event of EVENTS) {
      this.source.addEventListener(event, (message) => this.take(event, message.data));
    }
  }

  take(event, text) {
    this.heard = Date.now();
    if (event === "reset") {
      this.wait = 500;
      this.tell("live");
    }
    this.receive(event, JSON.parse(text));
  }

  check() {
    if (this.source && Date.now() - this.heard > SILENCE) this.retry();
  }

  /** The browser gives up after some errors, so the page counts its own attempts. */
  retry() {
    if (!this.source) return;
    this.source.close();
    this.source = null;
    this.tell("lost", this.wait);
    this.ask(this.wait);
    this.planned = setTimeout(() => this.open(), this.wait);
    this.wait = Math.min(2 * this.wait, LONGEST_WAIT);
  }

  /** A refusal has a reason in words, which browsers keep from event sources. */
  async ask(wait) {
    const stop = new AbortController();
    const answer = await fetch(this.address, { signal: stop.signal }).catch(() => null);
    const reason = answer && !answer.ok ? await answer.text() : "";
    stop.abort();
    if (reason && !this.source) this.tell("lost", wait, reason.trim().slice(0, 200));
  }
}
