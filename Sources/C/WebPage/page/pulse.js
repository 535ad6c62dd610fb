// Asks for a short status while nobody sees the page. Browsers slow the timers of hidden pages down, but not those of workers.

const PAUSE = 10_000;

async function ask() {
  const answer = await fetch("/api/status").catch(() => null);
  postMessage(answer?.ok ? await answer.json() : null);
}

ask();
setInterval(ask, PAUSE);
