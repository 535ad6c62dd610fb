// What a page does that nobody sees: it lets its stream go, since browsers open six connections to a server at most, over
// all tabs, and asks now and then for a short status.

/** Calls `hide()` and `show()` as the page goes and comes, and `take(status)` with /api/status, or null, between. */
export function whenHidden({ hide, show, take }) {
  let pulse = null;
  const look = () => {
    if (document.hidden === Boolean(pulse)) return;
    pulse?.terminate();
    pulse = document.hidden ? new Worker("/pulse.js") : null;
    if (pulse) pulse.onmessage = ({ data }) => document.hidden && take(data);
    if (document.hidden) hide();
    else show();
  };
  document.addEventListener("visibilitychange", look);
  look();
}
