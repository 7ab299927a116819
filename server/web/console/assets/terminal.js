// The terminal: replies stand below each other, arrows bring back earlier commands, Tab completes a name, and the manual
// follows what is typed.
import { isRunning, run, stop } from "./run.js";

const form = document.getElementById("terminal");
const input = form.elements.command;
const screen = document.getElementById("screen");
const manual = document.getElementById("commands");
const entries = [...manual?.querySelectorAll("dl > div") ?? []].map((entry) => ({ entry, name: entry.querySelector("b").textContent }));
const mostShown = 200; // commands with their replies
const typed = [];
let at = 0;

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const command = input.value.trim();
  if (stop(form) || !command) return;
  const line = document.createElement("p");
  const prompt = document.createElement("span");
  prompt.className = "quiet";
  prompt.textContent = form.elements.prompt.value;
  line.append(prompt, " " + command.split("\n")[0]); // the server echoes the other lines
  const output = document.createElement("output");
  screen.append(line, output);
  while (screen.children.length > 2 * mostShown) screen.firstChild.remove();
  if (typed.at(-1) !== command) typed.push(command);
  at = typed.length;
  const answer = run(form, output);
  input.value = "";
  help();
  const follow = new MutationObserver(() => form.parentElement.scrollIntoView({ block: "end" }));
  follow.observe(output, { childList: true });
  const next = await answer;
  follow.disconnect();
  if (next.startsWith("db")) {
    form.elements.prompt.value = next;
    form.querySelector("label").textContent = next;
  }
});

input.addEventListener("keydown", (event) => {
  const linesAhead = event.key === "ArrowUp" ? input.value.slice(0, input.selectionStart) : input.value.slice(input.selectionEnd);
  if (event.key === "Enter" && !event.shiftKey && !event.isComposing) {
    event.preventDefault();
    if (!isRunning(form)) form.requestSubmit();
  } else if ((event.key === "ArrowUp" || event.key === "ArrowDown") && !linesAhead.includes("\n")) {
    event.preventDefault();
    at = Math.min(Math.max(at + (event.key === "ArrowUp" ? -1 : 1), 0), typed.length);
    input.value = typed[at] ?? "";
    help();
  } else if (event.key === "Tab" && !event.shiftKey && input.value) {
    const first = entries.find(({ name }) => name.startsWith(input.value.toUpperCase()) && name !== input.value.toUpperCase());
    if (!first) return;
    event.preventDefault();
    choose(first.name);
  }
});

// Ctrl-C stops the command or clears the input, unless there is a selection to copy.
document.addEventListener("keydown", (event) => {
  const copies = String(getSelection()) !== "" || input.selectionStart !== input.selectionEnd;
  if (event.key !== "c" || !event.ctrlKey || copies || stop(form) || event.target !== input) return;
  input.value = "";
  help();
});

function choose(name) {
  input.value = name + " ";
  input.focus();
  help();
}

// help shows the commands that begin with what is typed, or the one that is typed with its arguments.
function help() {
  input.rows = Math.min(input.value.split("\n").length, 12);
  if (!manual) return;
  const text = input.value.trimStart().toUpperCase();
  manual.open = text !== "";
  for (const { entry, name } of entries) entry.hidden = !(name.startsWith(text) || (text + " ").startsWith(name + " "));
}
input.addEventListener("input", help);
manual?.addEventListener("click", (event) => {
  const name = event.target.closest("dt")?.querySelector("b").textContent;
  if (name) choose(name);
});
