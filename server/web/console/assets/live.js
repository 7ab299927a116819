// Keeps the main part of the page live. The server renders it anew, and this takes over what has changed, so that what
// the user types, has chosen or is about to press stays as it is.
import "./forms.js";
import { run, stop } from "./run.js";

const main = document.querySelector("main[data-live]");
let source, reopening;

// The server formats and parses times in the zone that this cookie names. On a first visit, the first live update
// converts the page, including the log, which updates otherwise skip.
const zone = `millrace-zone=${-new Date().getTimezoneOffset()}:${Intl.DateTimeFormat().resolvedOptions().timeZone}`;
if (!document.cookie.includes(zone)) document.getElementById("log")?.removeAttribute("data-keep");
document.cookie = zone + "; path=/; max-age=31536000; samesite=lax";

// follow opens the page's event stream. A browser has six connections for each server, so a hidden page gives its own
// back.
function follow() {
  source?.close();
  clearTimeout(reopening);
  if (!main || document.hidden) return;
  source = new EventSource(location.pathname + location.search);
  source.addEventListener("main", (event) => {
    const end = event.data.indexOf("\n");
    document.title = event.data.slice(0, end) + " – Millrace";
    const fresh = document.createElement("template");
    fresh.innerHTML = event.data.slice(end + 1);
    takeOver(main, fresh.content);
    countChosen();
    main.classList.remove("stale");
    showTrouble("");
  });
  let cause = ""; // the server sends it just before it ends the stream
  source.addEventListener("trouble", (event) => { cause = event.data.slice(event.data.indexOf("\n") + 1); });
  source.addEventListener("error", () => {
    if (cause || main.classList.contains("stale")) showTrouble(cause || "The node is not responding.");
    cause = "";
    main.classList.add("stale");
    // The browser gives up after an error status, such as a proxy's 502 while the node restarts.
    if (source.readyState === EventSource.CLOSED) reopening = setTimeout(follow, 5000);
  });
}

// showTrouble explains why the page is not updated.
function showTrouble(cause) {
  const notice = document.getElementById("trouble");
  notice.hidden = !cause;
  notice.textContent = cause && "This page is out of date. " + cause;
}

// takeOver makes the children of to like those of from. Elements with an id are recognised by it, others by their place.
function takeOver(to, from) {
  let next = to.firstChild;
  for (const wanted of [...from.childNodes]) {
    let found = next;
    const id = idOf(wanted);
    if (id) found = [...to.children].find((child) => idOf(child) === id);
    if (found && found.nodeName === wanted.nodeName && idOf(found) === id) {
      if (found !== next) to.insertBefore(found, next);
      update(found, wanted);
      next = found.nextSibling;
    } else {
      to.insertBefore(wanted, next);
    }
  }
  while (next) {
    const after = next.nextSibling;
    next.remove();
    next = after;
  }
}

// idOf returns an element's id. The property id of a form is its field of that name, if it has one.
const idOf = (node) => node.getAttribute?.("id") || "";

function update(to, from) {
  if (to.nodeType !== Node.ELEMENT_NODE) {
    if (to.nodeValue !== from.nodeValue) to.nodeValue = from.nodeValue;
    return;
  }
  if (to.hasAttribute("data-keep")) return; // it holds what the user has asked for
  for (const { name } of [...to.attributes]) if (!from.hasAttribute(name) && name !== "open") to.removeAttribute(name);
  for (const { name, value } of from.attributes) if (to.getAttribute(name) !== value) to.setAttribute(name, value);
  const chosen = to.options && to.value;
  takeOver(to, from);
  if (chosen && [...to.options].some((option) => option.value === chosen)) to.value = chosen; // it may have moved
}

document.addEventListener("visibilitychange", follow);
follow();

// A form that only asks the page for something does so while the user types.
let typing;
main?.addEventListener("input", (event) => {
  const form = event.target.closest("form[data-asks]");
  if (!form?.checkValidity()) return;
  clearTimeout(typing);
  typing = setTimeout(() => {
    const path = form.getAttribute("action").split("#")[0];
    history.replaceState(null, "", path + "?" + new URLSearchParams(new FormData(form)));
    follow();
  }, 200);
});

// Buttons say how many entries are chosen.
function countChosen() {
  for (const form of document.querySelectorAll("form[data-chosen]")) {
    const all = form.elements.all;
    const many = all?.checked ? all.value : form.querySelectorAll("input[name=id]:checked").length;
    for (const word of form.querySelectorAll("[data-many]")) word.textContent = many || "selected";
  }
}
main?.addEventListener("change", countChosen);

// A command that is run on the spot shows its reply beside it.
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!form.matches("form[data-run]")) return;
  event.preventDefault();
  if (stop(form)) return;
  const output = form.parentElement.querySelector("output");
  output.setAttribute("data-keep", "");
  output.textContent = "";
  run(form, output).then(() => {
    if (form.dataset.run === "anew" && !/^Failed: /m.test(output.textContent)) form.reset(); // a choice counts once
  });
});

// "/" goes to the field that finds things, Escape leaves it.
document.addEventListener("keydown", (event) => {
  const find = document.querySelector("header input[type=search]");
  const typing = event.target.matches("input, textarea, select");
  if (event.key === "/" && !typing && find) {
    event.preventDefault();
    find.focus();
  } else if (event.key === "Escape" && typing) {
    event.target.blur();
  }
});

// Arrows walk the rows of tables, beginning in a field that finds things, and Enter follows the link of a row.
document.addEventListener("keydown", (event) => {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const rows = [...document.querySelectorAll("main tbody :is(td, th):first-child a")];
  const at = rows.indexOf(event.target);
  if (!step || at < 0 && !event.target.matches("input[type=search]")) return;
  event.preventDefault();
  rows[at + step]?.focus();
});
