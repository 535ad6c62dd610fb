// A list that only has elements for the rows on the screen, so 10,000 entries cost no more than 20.

import { make, set } from "./dom.js";

const KEYS = { ArrowDown: 1, ArrowUp: -1, PageDown: 10, PageUp: -10, Home: -Infinity, End: Infinity };

export class List {
  /**
   * `columns` are the class names of a row's cells, `fill(cells, item, row)` writes them, `choose(item, event)` hears
   * what was clicked or reached with the arrow keys.
   */
  constructor(element, { label, columns, fill, choose, height = 30, empty = "" }) {
    Object.assign(this, { element, columns, fill, choose, height, empty, items: [], chosen: null, rows: [] });
    element.classList.add("list");
    Object.assign(element, { tabIndex: 0, role: "listbox", ariaLabel: label });
    this.space = make("div", { className: "space", role: "presentation" });
    element.append(this.space);
    element.addEventListener("scroll", () => this.draw());
    element.addEventListener("keydown", (event) => this.key(event));
    new ResizeObserver(() => this.draw()).observe(element);
  }

  /** Shows other entries. Entries that come in front do not move what somebody reads further down. */
  show(items, chosen = this.chosen) {
    // Asking for a place on the screen makes the browser lay out the page, so an empty list does not.
    const top = this.items.length > 0 ? Math.floor(this.element.scrollTop / this.height) : 0;
    const moved = top > 0 ? items.indexOf(this.items[top]) - top : 0;
    Object.assign(this, { items, chosen });
    set(this.space.style, "height", `${items.length * this.height}px`);
    set(this.space.dataset, "empty", items.length === 0 ? this.empty : "");
    if (moved > 0) this.element.scrollTop += moved * this.height;
    this.draw();
  }

  /** For entries of another kind or order. */
  toTop() {
    if (this.items.length > 0) this.element.scrollTop = 0;
  }

  draw() {
    const first = Math.floor(this.element.scrollTop / this.height);
    const last = Math.min(this.items.length, first + Math.ceil(this.element.clientHeight / this.height) + 1);
    while (this.rows.length < last - first) this.rows.push(this.newRow());
    this.rows.forEach((row, index) => {
      set(row.element, "hidden", first + index >= last);
      if (!row.element.hidden) this.drawRow(row, first + index);
    });
    const active = this.rows.find((row) => !row.element.hidden && row.item === this.chosen)?.element.id;
    if (active === this.active) return;
    this.active = active;
    if (active) this.element.setAttribute("aria-activedescendant", active);
    else this.element.removeAttribute("aria-activedescendant");
  }

  newRow() {
    const cells = this.columns.map((className) => make("span", { className }));
    const id = `${this.element.id}-${this.rows.length}`;
    const row = { element: make("div", { className: "row", role: "option", id }, ...cells), cells, item: null };
    row.element.addEventListener("click", (event) => this.pick(row.item, event));
    this.space.append(row.element);
    return row;
  }

  drawRow(row, index) {
    row.item = this.items[index];
    const place = `translateY(${index * this.height}px)`;
    if (row.element.style.transform !== place) {
      row.element.style.transform = place;
      row.element.ariaPosInSet = index + 1;
      row.element.ariaSetSize = this.items.length;
    }
    set(row.element, "ariaSelected", String(row.item === this.chosen));
    this.fill(row.cells, row.item, row.element);
  }

  pick(item, event) {
    this.chosen = item;
    this.draw();
    this.choose?.(item, event);
  }

  key(event) {
    const move = KEYS[event.key];
    if (!move || this.items.length === 0) return;
    event.preventDefault();
    const next = Math.max(0, Math.min(this.items.length - 1, this.items.indexOf(this.chosen) + move));
    this.reveal(next);
    this.pick(this.items[next], event);
  }

  reveal(index) {
    if (index < 0) return;
    const [top, { scrollTop, clientHeight }] = [index * this.height, this.element];
    if (top < scrollTop) this.element.scrollTop = top;
    else if (top + this.height > scrollTop + clientHeight) this.element.scrollTop = top + this.height - clientHeight;
  }
}
