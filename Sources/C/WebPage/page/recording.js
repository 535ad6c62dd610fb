// The events in a saved page, which replace those of a server.

import { find } from "./dom.js";

const held = find("recording");

/** Whether this page was saved. */
export const isSaved = Boolean(held);

/** Replays the events. */
export class Recording {
  constructor(receive, tell) {
    // After the page's script has run, as with the events of a server.
    setTimeout(() => {
      tell("saved");
      for (const [event, data] of JSON.parse(held.textContent)) receive(event, data);
    });
  }
}

/** Removes the parts of the page that need a server. */
export function strip() {
  find("save").remove();
  document.querySelector("[aria-controls=tuples]").remove();
}
