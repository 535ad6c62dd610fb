// Helpers for elements. Text from the cluster only ever becomes text, never HTML.

export const find = (id) => document.getElementById(id);

/** An element with properties (`className`, `textContent`, `onclick`), attributes (`aria-label`) and children. */
export function make(tag, properties = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties)) {
    if (name in element) element[name] = value;
    else element.setAttribute(name, value);
  }
  element.append(...children);
  return element;
}

/** Whether a click marks one of several members. */
export const isMark = (event) => event.ctrlKey || event.metaKey || event.shiftKey;

/** Sets a property only if it has another value: browsers compute styles anew after each. */
export function set(object, name, value) {
  if (object[name] !== value) object[name] = value;
}

/** Writes a text only if it is another one: an unchanged page costs the browser nothing. */
export function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}
