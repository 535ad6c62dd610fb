// Which part of the picture is on the screen.

const MARGIN = 50;

/** At the right there is room for the buttons, at the top for the caption. */
const RIGHT = 70;
const TOP = 56;
const LARGEST = 3.2;

/** The picture may be drawn this much wider or higher than it is, to fill the screen. */
const STRETCH = 1.6;

const PARTS = ["x", "y", "scale", "wide", "high"];

export class Camera {
  constructor() {
    Object.assign(this, { x: 0, y: 0, scale: 0, wide: 1, high: 1, width: 1, height: 1, isFree: false });
  }

  /** All members on the screen, unless somebody has moved the picture. A first picture and a new size come at once. */
  follow(members, atOnce) {
    if (this.isFree || members.length === 0) return false;
    const wanted = this.around(members);
    const part = atOnce || this.scale === 0 ? 1 : wanted.scale < this.scale ? 0.5 : 0.1;
    const far = Math.abs(wanted.x - this.x) + Math.abs(wanted.y - this.y);
    const other = ["scale", "wide", "high"].reduce((sum, name) => sum + Math.abs(wanted[name] / this[name] - 1), 0);
    if (far + 200 * other < 0.2) return false;
    for (const name of PARTS) this[name] += (wanted[name] - this[name]) * part;
    return true;
  }

  around(members) {
    let [left, top, right, bottom] = [Infinity, Infinity, -Infinity, -Infinity];
    for (const { x, y } of members) {
      [left, top] = [Math.min(left, x), Math.min(top, y)];
      [right, bottom] = [Math.max(right, x), Math.max(bottom, y)];
    }
    const room = [(this.width - MARGIN - RIGHT) / (right - left || 1), (this.height - TOP - MARGIN) / (bottom - top || 1)];
    const scale = Math.max(0.02, Math.min(...room, LARGEST));
    const [wide, high] = room.map((most) => Math.min(STRETCH, Math.max(1, most / scale)));
    const x = (left + right + (RIGHT - MARGIN) / scale / wide) / 2;
    return { x, y: (top + bottom - (TOP - MARGIN) / scale / high) / 2, scale, wide, high };
  }

  right = (x) => (x - this.x) * this.scale * this.wide + this.width / 2;
  down = (y) => (y - this.y) * this.scale * this.high + this.height / 2;

  /** Zooms so that the point under the pointer stays there. */
  zoom(factor, x = this.width / 2, y = this.height / 2) {
    const scale = Math.min(12, Math.max(0.02, this.scale * factor));
    const [dx, dy] = [x - this.width / 2, y - this.height / 2];
    this.drag(-dx, -dy);
    Object.assign(this, { scale });
    this.drag(dx, dy);
  }

  drag(dx, dy) {
    this.x -= dx / this.scale / this.wide;
    this.y -= dy / this.scale / this.high;
    this.isFree = true;
  }
}
