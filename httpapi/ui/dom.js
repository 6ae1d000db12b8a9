// Shared helpers: elements, number formats, messages, dialogs, the clipboard.

export const $ = (id) => document.getElementById(id);

// legible escapes the control characters that change the direction of text.
const legible = (text) => text.replace(/[\u202a-\u202e\u2066-\u2069]/g, (c) => `\\u${c.charCodeAt(0).toString(16)}`);

// h creates an element. Strings become text nodes and are never parsed as HTML.
export function h(tag, props = {}, ...children) {
  const el = document.createElement(tag);
  for (const [name, value] of Object.entries(props)) {
    if (value === undefined || value === null || value === false) continue;
    if (name in el) el[name] = value;
    else el.setAttribute(name, value === true ? "" : value);
  }
  el.append(...children.filter((c) => c !== null && c !== undefined && c !== false).map((c) => typeof c === "string" ? legible(c) : c));
  return el;
}

// put sets a text only if it differs, so that screen readers do not repeat it.
export function put(el, text) {
  text = legible(text);
  if (el.textContent !== text) el.textContent = text;
}

const whole = new Intl.NumberFormat("en");
export const count = (n) => whole.format(n);
export const plural = (n, one, many = one + "s") => `${count(n)} ${n === 1 ? one : many}`;

// about formats a large count, such as 56.8 billion.
export function about(n) {
  for (const [size, name] of [[1e18, "quintillion"], [1e15, "quadrillion"], [1e12, "trillion"], [1e9, "billion"], [1e6, "million"]]) {
    if (n >= size) return `${(n / size).toFixed(1)} ${name}`;
  }
  return count(n);
}

// span formats a duration with about two significant digits.
export function span(seconds) {
  for (const [size, name] of [[365.25 * 86400, "year"], [86400, "day"], [3600, "hour"], [60, "minute"]]) {
    if (seconds >= size) {
      const n = seconds / size;
      const shown = n < 10 ? Number(n.toFixed(1)) : Math.round(n);
      return plural(shown, name);
    }
  }
  return `${Math.max(0, Math.round(seconds))} s`;
}

export function percent(part, all) {
  if (!all || !part) return "0 %";
  const p = (100 * part) / all;
  if (p < 0.0001) return "under 0.0001 %";
  return `${p >= 10 ? p.toFixed(1) : p.toPrecision(2)} %`;
}

const clockFormat = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });
const dayFormat = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", year: "numeric", hour: "2-digit", minute: "2-digit" });
export const clock = (date = new Date()) => clockFormat.format(date);
export const when = (text) => h("time", { dateTime: text, title: text }, dayFormat.format(new Date(text)));

// arrange orders elements and moves only those out of place, because a moved element loses
// the focus and the selection.
export function arrange(parent, elements) {
  elements.forEach((el, i) => { if (parent.children[i] !== el) parent.insertBefore(el, parent.children[i] ?? null); });
}

// announce makes screen readers read a text that is otherwise only visible.
export function announce(text) {
  $("announce").textContent = text;
}

// fault shows an error next to what caused it; null removes it.
export function fault(within, error) {
  const el = within.matches(".fault") ? within : within.querySelector(".fault");
  el.hidden = !error;
  put(el, error ? error.message : "");
}

// busy runs a form's work and ignores further submits meanwhile.
export async function busy(form, work) {
  if (form.work) return;
  const button = form.querySelector("button.primary, button.danger");
  form.work = work;
  button.setAttribute("aria-disabled", "true"); // a disabled button would lose the focus
  fault(form, null);
  try {
    await work();
  } catch (error) {
    if (form.work !== work) return;
    fault(form, error);
    form.querySelector(".fault").scrollIntoView({ block: "nearest" }); // the form can be longer than the screen
  } finally {
    if (form.work === work) release(form);
  }
}

function release(form) {
  form.work = null;
  form.querySelector("button.primary, button.danger").removeAttribute("aria-disabled");
}

export function onSubmit(form, work) {
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    busy(form, () => work(new FormData(form)));
  });
}

// copy writes to the clipboard. Browsers allow the clipboard API only for https and
// localhost; elsewhere execCommand still works.
export async function copy(text, button) {
  let done = true;
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    const area = h("textarea", { value: text, readOnly: true, className: "unseen" });
    (button.closest("dialog") ?? document.body).append(area);
    area.select();
    done = document.execCommand("copy");
    area.remove();
    button.focus();
  }
  const label = (button.dataset.label ??= button.textContent);
  button.textContent = done ? "Copied" : "Not copied";
  announce(done ? "Copied" : "Not copied: the browser does not allow it");
  clearTimeout(Number(button.dataset.timer));
  button.dataset.timer = setTimeout(() => { button.textContent = label; }, 1500);
}

for (const dialog of document.querySelectorAll("dialog")) {
  dialog.querySelector('button[value="cancel"]').addEventListener("click", () => dialog.close());
}

// ask opens a dialog. On submit, it runs work and shows its error, or closes the dialog and
// focuses the element that work returned. Meanwhile the user may have closed the dialog, and
// it may be open for another purpose.
export function ask(dialog, work) {
  const form = dialog.querySelector("form");
  release(form);
  fault(form, null);
  const send = (event) => {
    event.preventDefault();
    busy(form, async () => {
      const next = await work();
      if (form.onsubmit !== send || !dialog.open) return;
      dialog.close();
      next?.focus();
    });
  };
  form.onsubmit = send;
  dialog.showModal();
}

// confirm asks before an action that cannot be undone.
export function confirm(title, text, yes, work) {
  put($("confirm-title"), title);
  put($("confirm-text"), text);
  put($("confirm-yes"), yes);
  ask($("confirm-dialog"), work);
  $("confirm-dialog").querySelector('button[value="cancel"]').focus(); // so that Enter alone does not confirm
}

// Rows are identified by data-key, because a list can be reloaded at any time.
export const rowOf = (list, key) => Array.from(list.children).find((row) => row.dataset.key === key);

// renew updates a list to these rows and keeps unchanged ones in place. If the row with the
// focus is replaced, the focus moves to the same control in the new row.
export function renew(list, rows) {
  const focused = list.contains(document.activeElement) ? document.activeElement : null;
  const before = new Map(Array.from(list.children, (row) => [row.dataset.key, row]));
  const now = new Set(rows.map((row) => {
    const old = before.get(row.dataset.key);
    return old?.shows === row.shows ? old : row;
  }));
  for (const row of before.values()) if (!now.has(row)) row.remove();
  arrange(list, [...now]);
  if (!focused || focused.isConnected) return;
  const row = rowOf(list, focused.closest("[data-key]").dataset.key);
  row?.querySelector(focused.ariaLabel ? `[aria-label=${JSON.stringify(focused.ariaLabel)}]` : "a")?.focus({ preventScroll: true });
}

// drop removes a row and returns the element to focus next, if the row was there.
export function drop(list, key) {
  const row = rowOf(list, key);
  if (!row) return null;
  const next = row.nextElementSibling ?? row.previousElementSibling;
  row.remove();
  return next?.querySelector("a, button") ?? list.closest("section").querySelector("h1");
}
