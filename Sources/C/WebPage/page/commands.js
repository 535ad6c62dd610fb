// Commands to copy into a terminal.

import { make } from "./dom.js";

/** A word that no shell reads as something else, and no command as an option. */
const isPlain = (word) => /^[\w@+:./][\w@+:./-]*$/.test(word);

/** The agent as `--agent` names it: by the port if its control socket is where commands look, else by the socket. */
function agent({ control }) {
  const name = control.match(/\/grapevine(?:-\d+)?\/(\d+)\.sock$/)?.[1] ?? control;
  return isPlain(name) ? ` --agent ${name}` : "";
}

/** A command to the watched agent about some members. Names that a shell could misread are left to their ids. */
export function command(cluster, verb, members = []) {
  const names = members.map((member) => (isPlain(member.name) ? member.name : member.id));
  return ["grapevine", verb, ...names].join(" ") + agent(cluster);
}

/** The command with a button that copies it. */
export function copied(text) {
  const code = make("code", { textContent: text });
  const button = make("button", { type: "button", className: "filter", textContent: "Copy", ariaLabel: `Copy ${text}` });
  button.addEventListener("click", async () => {
    button.textContent = (await copy(code)) ? "Copied" : "Select it";
    setTimeout(() => (button.textContent = "Copy"), 2000);
  });
  return make("span", { className: "command" }, code, button);
}

/** Browsers only let pages of this machine, or with TLS, write to the clipboard. Others select the text and copy that. */
async function copy(code) {
  const isWritten = await navigator.clipboard?.writeText(code.textContent).then(() => true, () => false);
  if (isWritten) return true;
  getSelection().selectAllChildren(code);
  return document.execCommand("copy");
}
