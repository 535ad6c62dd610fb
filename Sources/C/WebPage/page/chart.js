// Small charts of the last minutes.

import { KEPT } from "./cluster.js";

/** A canvas that is as sharp as the screen, empty and ready to be drawn on. */
export function clean(canvas) {
  const [width, height, sharp] = [canvas.clientWidth, canvas.clientHeight, Math.min(devicePixelRatio, 2)];
  const context = canvas.getContext("2d");
  if (canvas.width !== Math.round(width * sharp) || canvas.height !== Math.round(height * sharp)) {
    canvas.width = Math.round(width * sharp);
    canvas.height = Math.round(height * sharp);
  }
  context.setTransform(sharp, 0, 0, sharp, 0, 0);
  context.clearRect(0, 0, width, height);
  return { context, width, height };
}

/** Where a time stands between the left end, five minutes ago unless `span` says otherwise, and the right end, now. */
export const across = (time, now, width, span = KEPT) => width * (1 - (now - time) / span);

/** An area below a line, with its greatest value as a text. `points` are `{time, value}`; a long gap stays empty. */
export function area({ context, width, height }, points, now, { colours, colour = colours.alive, say, span = KEPT, least }) {
  const greatest = Math.max(0, ...points.map((point) => point.value));
  const most = Math.max(1e-9, greatest, least);
  // The text is above the line.
  const down = (value) => height - 1 - (height - 14) * (value / most);
  context.strokeStyle = context.fillStyle = colour;
  context.lineWidth = 1.5;
  context.lineJoin = "round";
  for (const run of runs(points)) {
    const line = new Path2D();
    run.forEach(({ time, value }) => line.lineTo(across(time, now, width, span), down(value)));
    context.stroke(line);
    line.lineTo(across(run.at(-1).time, now, width, span), height);
    line.lineTo(across(run[0].time, now, width, span), height);
    context.globalAlpha = 0.15;
    context.fill(line);
    context.globalAlpha = 1;
  }
  if (greatest > 0) scale(context, `up to ${say(greatest)}`, colours);
}

/** Writes a text into the corner above the oldest values. */
function scale(context, text, colours) {
  Object.assign(context, { font: "11px system-ui, sans-serif", textBaseline: "top", lineWidth: 3 });
  Object.assign(context, { strokeStyle: colours.panel, fillStyle: colours.soft });
  context.strokeText(text, 1, 1);
  context.fillText(text, 1, 1);
}

/** Longer than the server takes between two counts while no page is open, in milliseconds. */
const GAP = 25_000;

function runs(points) {
  const list = [];
  for (const point of points) {
    if (list.length === 0 || point.time - list.at(-1).at(-1).time > GAP) list.push([]);
    list.at(-1).push(point);
  }
  return list;
}
