// Panels that share one place. The arrow keys go from tab to tab.

export class Tabs {
  constructor(bar) {
    this.tabs = [...bar.querySelectorAll("[role=tab]")];
    for (const tab of this.tabs) tab.addEventListener("click", () => this.open(tab));
    bar.addEventListener("keydown", (event) => this.key(event));
  }

  panel = (tab) => document.getElementById(tab.getAttribute("aria-controls"));

  open(tab) {
    for (const other of this.tabs) {
      other.ariaSelected = String(other === tab);
      other.tabIndex = other === tab ? 0 : -1;
      this.panel(other).hidden = other !== tab;
    }
  }

  show(id) {
    this.open(this.tabs.find((tab) => tab.getAttribute("aria-controls") === id));
  }

  isOpen(id) {
    return !document.getElementById(id).hidden;
  }

  key({ key }) {
    const move = { ArrowRight: 1, ArrowLeft: -1 }[key];
    if (!move) return;
    const at = this.tabs.indexOf(document.activeElement);
    const next = this.tabs.at((at + move) % this.tabs.length);
    this.open(next);
    next.focus();
  }
}
