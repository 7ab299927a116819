// What every form does in the browser. The server runs a form once without this script, but cannot tell
// the second half of a double click from a click on the page that the first half has loaded.

const tokens = "[name=_once], [name=_apply]";
const newSecret = () => crypto.getRandomValues(new Uint32Array(4)).join("-");
let secret = document.querySelector(tokens)?.value.split(".")[1] || newSecret();

// A page that returns from the browser's history is a new one: its forms may run again.
addEventListener("pageshow", (event) => { if (event.persisted) secret = newSecret(); });

document.addEventListener("click", (event) => {
  if (event.detail > 1 && event.target.closest("button")?.form) event.preventDefault();
}, true);

// Live updates deliver tokens without the page's secret.
document.addEventListener("submit", () => {
  for (const field of document.querySelectorAll(tokens)) field.value = field.value.split(".")[0] + "." + secret;
}, true);

// Live updates reset a field unless it has been edited, so restored input must count as edited.
for (const field of document.querySelector("form[data-draft]")?.elements ?? []) {
  if (field.type === "checkbox" || field.type === "radio") field.checked = field.defaultChecked;
  else if (field.matches("input:not([type=hidden]), textarea")) field.value = field.defaultValue;
}

// Typing into the field of a choice selects that choice.
document.addEventListener("input", (event) => {
  const choice = event.target.closest("label")?.querySelector("input[type=radio]");
  if (choice) choice.checked = true;
}, true);

// logInFirst sends fields as a browser without scripts would. The response is the login page, which
// leads back to the form and its input.
export function logInFirst(action, fields) {
  const form = Object.assign(document.createElement("form"), { method: "post", action, hidden: true });
  for (const [name, value] of fields) form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  document.body.append(form);
  form.submit();
}
