// The labels and takes of a redeemable key space, and its redemptions as CSV.
import { call, get } from "./api.js";
import { ask } from "./dialog.js";
import { $, button, h, icon, render } from "./dom.js";
import { withParams } from "./domain-names.js";
import { count, plural, when } from "./format.js";
import { fault } from "./forms.js";
import { readLevel } from "./health.js";
import { toast } from "./notify.js";
import { download } from "./save.js";
import { may } from "./session.js";

const pageSize = 20;
const csvFile = { read: (response) => response.blob(), patience: 600_000 };

// What the panel shows: the takes of one label or of all, and the cursors that lead to the page of each list.
let view = {};
let reading = false;
let stale = false;

// showCodeLists reads the lists. It calls revoked(keyspace, take) after the user has revoked a take.
export function showCodeLists(keyspace, revoked) {
  if (view.keyspace !== keyspace) {
    view = { keyspace, revoked, label: "", cursors: { labels: [], takes: [] } };
    render($("code-lists"));
  }
  read();
}

// The counts can change every second, so one read runs at a time.
async function read() {
  stale = true;
  if (reading) return;
  reading = true;
  while (stale) {
    stale = false;
    const asked = JSON.stringify(view);
    try {
      const [labels, takes] = await Promise.all([readPage("labels"), readPage("takes", view.label)]);
      if (asked !== JSON.stringify(view)) continue;
      fault($("codes-fault"), null);
      render($("code-lists"), labelTable(labels), takeTable(takes));
    } catch (error) {
      fault($("codes-fault"), error);
    }
  }
  reading = false;
}

// readPage reads on while the page is short, which it can be with a label.
async function readPage(list, label) {
  const { keyspace } = view;
  const page = { items: [], next: view.cursors[list].at(-1) };
  do {
    const params = { limit: pageSize - page.items.length, ...(label && { label }), ...(page.next && { cursor: page.next }), ...readLevel() };
    const answer = await get(withParams(`v1/keyspaces/${keyspace}/${list}`, params), { background: true });
    page.items.push(...answer[list]);
    page.next = answer.next_cursor;
  } while (page.next && page.items.length < pageSize);
  return page;
}

const counted = ["Issued", "Redeemed", "Redemptions", "Revoked"];
const counts = (codes) => counted.map((name) => h("td", { className: "number" }, count(codes[name.toLowerCase()])));

function table(list, title, extra, head, rows, { next }) {
  const cursors = view.cursors[list];
  const noun = list === "takes" ? "batches" : list;
  const turn = (text, possible, change) => button({ className: "small", disabled: !possible, ariaLabel: `${text} ${noun}`, onclick: () => { change(); read(); } }, text);
  for (const row of rows) [...head, ...counted].forEach((name, i) => { row.cells[i].dataset.column = name; }); // a phone has no room for columns
  return h("div", { className: "code-list", "data-key": list },
    h("div", { className: "bar-line" }, h("h3", {}, title), h("span", { className: "acts" }, extra)),
    rows.length === 0 ? h("p", { className: "dim" }, "No codes have been issued yet.") : h("div", { className: "scrolls", tabIndex: 0, role: "group", ariaLabel: `Table of ${noun}` },
      h("table", {},
        h("thead", {}, h("tr", {}, head.map((name) => h("th", { scope: "col" }, name)), counted.map((name) => h("th", { scope: "col", className: "number" }, name)),
          h("th", { scope: "col" }, h("span", { className: "unseen" }, "Actions")))),
        h("tbody", {}, rows))),
    (next || cursors.length > 0) && h("p", { className: "acts" },
      turn("Previous", cursors.length > 0, () => cursors.pop()), turn("Next", next, () => cursors.at(-1) === next || cursors.push(next))));
}

function labelTable(page) {
  const rows = page.items.map(({ label, codes }) => h("tr", { "data-key": label },
    h("td", { className: "text" }, label ? h("bdi", {}, label) : h("span", { className: "dim" }, "no label")), counts(codes),
    h("td", { className: "number" }, label && [
      button({ className: "small", ariaLabel: `Batches of ${label}`, onclick: () => narrow(label) }, "Batches"), " ",
      may("keys") && button({ className: "small", ariaLabel: `CSV of ${label}`, onclick: () => save(label) }, "CSV")])));
  return table("labels", "Labels", may("keys") && button({ className: "small", onclick: () => save("") }, icon("download"), "All redemptions as CSV"), ["Label"], rows, page);
}

function takeTable(page) {
  const rows = page.items.map((take) => h("tr", { "data-key": take.id },
    h("td", {}, take.id), h("td", { className: "text" }, h("bdi", {}, take.label)), h("td", {}, when(take.created_at)),
    h("td", {}, take.expires_at ? when(take.expires_at) : "Never"), h("td", {}, count(take.uses)), counts(take.codes),
    h("td", { className: "number" }, take.revoked_at ? h("span", { className: "badge" }, "Revoked")
      : may("keys") && button({ className: "small danger", ariaLabel: `Revoke batch ${take.id}`, onclick: () => revokeTake(view.keyspace, take.id, take.codes.issued) }, "Revoke"))));
  const title = view.label ? ["Batches of ", h("bdi", {}, view.label)] : "Batches";
  return table("takes", title, view.label && button({ className: "small", onclick: () => narrow("") }, "Show all batches"), ["Batch", "Label", "Created", "Expires", "Uses"], rows, page);
}

function narrow(label) {
  view.label = label;
  view.cursors.takes = [];
  read();
}

async function save(label) {
  const { keyspace } = view;
  try {
    const file = await get(withParams(`v1/keyspaces/${keyspace}/redemptions`, { format: "csv", ...(label && { label }) }), { format: csvFile });
    fault($("codes-fault"), null);
    download(`${["redemptions", keyspace, label].filter(Boolean).join("-")}.csv`, [file]);
  } catch (error) {
    fault($("codes-fault"), error);
    $("codes-fault").scrollIntoView({ block: "nearest" });
  }
}

// revokeTake asks first. Afterwards, next gets the focus.
export function revokeTake(keyspace, take, issued, next = $("code-space")) {
  ask({
    title: `Revoke the ${plural(issued, "code")} of batch ${take}?`,
    body: h("p", {}, "They can never be redeemed again. Their redemptions stay."),
    action: "Revoke",
    danger: true,
    async work() {
      const { revoked } = await call("POST", "v1/codes/revoke", { keyspace, take });
      toast(`Revoked ${plural(revoked, "code")}`);
      await Promise.all([read(), view.revoked(keyspace, take)]);
      return next;
    },
  });
}
