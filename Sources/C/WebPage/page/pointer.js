// Mouse, fingers and keys on the picture.

import { find, isMark } from "./dom.js";
import { oneLine, STATUS } from "./words.js";

const MOVES = { ArrowLeft: [60, 0], ArrowRight: [-60, 0], ArrowUp: [0, 60], ArrowDown: [0, -60] };

export function listen(graph, choose) {
  const { top: canvas, camera } = graph;
  const redraw = (action) => (...words) => {
    action(...words);
    graph.isDirty = true;
  };
  const all = redraw(() => (camera.isFree = false));
  find("closer").addEventListener("click", redraw(() => camera.zoom(1.4)));
  find("farther").addEventListener("click", redraw(() => camera.zoom(1 / 1.4)));
  find("all").addEventListener("click", all);
  canvas.addEventListener("keydown", (event) => {
    const action = { "+": () => camera.zoom(1.4), "-": () => camera.zoom(1 / 1.4), 0: all }[event.key];
    if (!action && !MOVES[event.key]) return;
    event.preventDefault();
    redraw(action ?? (() => camera.drag(...MOVES[event.key])))();
  });
  wheel(canvas, redraw((event) => camera.zoom(Math.exp(-event.deltaY / 400), event.offsetX, event.offsetY)));
  drag(graph, redraw((dx, dy) => camera.drag(dx, dy)), choose);
}

/** Where the page itself scrolls, the wheel only zooms together with Control. */
function wheel(canvas, zoom) {
  canvas.addEventListener("wheel", (event) => {
    const canScroll = document.documentElement.scrollHeight > innerHeight + 1;
    if (canScroll && !event.ctrlKey) return;
    event.preventDefault();
    zoom(event);
  }, { passive: false });
}

function drag(graph, move, choose) {
  const canvas = graph.top;
  let start = null;
  canvas.addEventListener("pointerdown", (event) => (start = { x: event.clientX, y: event.clientY, isMoved: false }));
  addEventListener("pointerup", () => setTimeout(() => (start = null)));
  canvas.addEventListener("pointermove", (event) => {
    if (!start) return hover(canvas, graph.at(event.offsetX, event.offsetY));
    const [dx, dy] = [event.clientX - start.x, event.clientY - start.y];
    if (!start.isMoved && Math.hypot(dx, dy) < 5) return undefined;
    Object.assign(start, { x: event.clientX, y: event.clientY, isMoved: true });
    return move(dx, dy);
  });
  canvas.addEventListener("click", (event) => {
    if (!start?.isMoved) choose(graph.at(event.offsetX, event.offsetY), isMark(event));
  });
}

function hover(canvas, member) {
  canvas.style.cursor = member ? "pointer" : "grab";
  canvas.title = member ? `${oneLine(member.name)}\n${member.shown}: ${STATUS[member.shown]}` : "";
}
