// Forms whose answer is text that comes bit by bit: the replies of commands.

import { logInFirst } from "./forms.js";

const running = new Map();

// A second Enter neither stops a command nor repeats it. Enter in a field clicks the form's button, with a detail of 0.
const pause = 700; // milliseconds
let entered = {};
document.addEventListener("click", (event) => {
  const form = event.target.closest("button")?.form;
  if (!form || event.detail !== 0 || !event.isTrusted) return;
  const repeats = form.matches("[data-run]") && entered.form === form && event.timeStamp - entered.at < pause;
  if (repeats || (running.has(form) && document.activeElement.matches("input"))) event.preventDefault();
  entered = { form, at: event.timeStamp };
}, true);
document.addEventListener("input", () => { entered = {}; });

// stop ends what a form runs, and returns whether there was something.
export function stop(form) {
  running.get(form)?.abort();
  return running.has(form);
}

export const isRunning = (form) => running.has(form);

// run sends a form and writes the answer to output as it comes. Meanwhile the form's button says Stop. It returns what
// stands behind the last whole line: the next prompt.
export async function run(form, output) {
  const control = new AbortController();
  running.set(form, control);
  form.toggleAttribute("data-keep", true); // a live page leaves it alone
  const button = form.querySelector("button");
  const does = button.textContent;
  const late = setTimeout(() => { button.textContent = "Stop"; }, 300);
  const body = new URLSearchParams(new FormData(form));
  let rest = "";
  try {
    const answer = await fetch(form.action, { method: "POST", body, headers: { Accept: "text/plain" }, signal: control.signal });
    if (answer.status === 401) logInFirst(form.action, body);
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      rest += part.value;
      const end = rest.lastIndexOf("\n") + 1;
      output.append(rest.slice(0, end));
      rest = rest.slice(end);
    }
  } catch {
    output.append(control.signal.aborted ? "(stopped)\n" : "The node is not responding.\n");
  } finally {
    clearTimeout(late);
    button.textContent = does;
    running.delete(form);
    form.removeAttribute("data-keep");
  }
  return rest;
}
