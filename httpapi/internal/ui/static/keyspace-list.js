// The Keys view: a table of the key spaces, with those that need attention first.
import { $, button, h, icon, put, render } from "./dom.js";
import { count, percent, plural } from "./format.js";
import { giveBack, offersKeys, showTakenIn, takeKeys } from "./keys.js";
import { actionsOf } from "./keyspace-actions.js";
import { createKeyspace } from "./keyspace-create.js";
import { emblem, example, forecast, issued, left, stateBadge, trouble } from "./keyspace-parts.js";
import { allKeyspaces, onKeyspaces } from "./keyspaces.js";
import { hashOf, replace } from "./router.js";
import { mayTake } from "./session.js";
import { cell, menuCell, pager, trait } from "./table.js";

const pageSize = 50;
const search = $("space-search");
let shown = {}; // the parameters

const given = (params) => Object.entries(params).filter(([, value]) => value);
const change = (params) => replace(hashOf("keys", given({ ...shown, page: "", ...params })));

search.addEventListener("input", () => change({ q: search.value.trim() }));
$("take-keys").addEventListener("click", () => takeKeys());
$("return-keys").addEventListener("click", () => giveBack());
$("new-space").addEventListener("click", () => createKeyspace({ redeemable: false }, ({ name }) => {
  if (!$("keys").hidden) location.assign(`#keys/${name}`);
}));

export function showKeyspaceList({ params, signal }) {
  shown = Object.fromEntries(params);
  if (document.activeElement !== search) search.value = shown.q ?? "";

  showTakenIn($("keys-taken"));
  onKeyspaces(draw, signal);
  draw();
}

function draw() {
  const all = allKeyspaces();
  $("space-card").hidden = !all;
  if (!all) return;

  const wantsRetired = shown.show === "retired";
  const retired = all.filter((k) => k.retired).length;
  const words = (shown.q ?? "").toLowerCase();
  const found = all.filter((k) => Boolean(k.retired) === wantsRetired && `${k.name} ${k.prefix ?? ""}`.toLowerCase().includes(words));

  put($("space-count"), plural(found.length, wantsRetired ? "retired key space" : "key space"));
  $("take-keys").hidden = !all.some(offersKeys);
  $("return-keys").hidden = !all.some((k) => !k.redeemable && mayTake(k));
  $("space-tools").hidden = all.length === 1 && retired === 0 && !words && !wantsRetired;
  render($("space-kinds"), (retired > 0 || wantsRetired) && [
    button({ ariaPressed: String(!wantsRetired), onclick: () => change({ show: "" }) }, "In use"),
    button({ ariaPressed: String(wantsRetired), onclick: () => change({ show: "retired" }) }, `Retired (${count(retired)})`)]);

  drawPage(byUrgency(found));
  render($("no-spaces"), found.length === 0 && [icon("key"), h("p", {}, words ? "No key space matches." : `No key space is ${wantsRetired ? "retired" : "in use"}.`)]);
}

function rank(k) {
  const [kind, text] = trouble(k) ?? [];
  if (kind === "bad") return 0;
  if (kind) return text === "Runs out" ? 1 : 2;
  return k.name === "default" ? 3 : 4;
}

// byUrgency keeps the order of names within a rank, so that rows do not move while their counts change.
function byUrgency(keyspaces) {
  const ranks = Object.groupBy(keyspaces, rank);
  return Object.values(ranks).flat();
}

function drawPage(keyspaces) {
  const pages = Math.ceil(keyspaces.length / pageSize);
  const page = Math.max(1, Math.min(pages, Math.floor(Number(shown.page)) || 1));
  const first = (page - 1) * pageSize;
  const rows = keyspaces.slice(first, first + pageSize);
  const turnTo = (n) => () => {
    change({ page: n > 1 && n });
    $("space-table").focus({ preventScroll: true });
    scrollTo(0, 0);
  };

  $("space-table").hidden = rows.length === 0;
  render($("spaces"), rows.map(row));
  render($("space-pager"), pager(`${count(first + 1)}–${count(first + rows.length)} of ${count(keyspaces.length)}`,
    page > 1 && turnTo(page - 1), page < pages && turnTo(page + 1)));
}

function row(k) {
  const href = `#keys/${k.name}`;
  const lasts = forecast(k);
  const details = { text: "Details", symbol: "chart", run: () => location.assign(href) };

  // The name is the link for the keyboard. The mouse can hit the whole row.
  const open = ({ target }) => {
    if (!target.closest("a, button") && getSelection().isCollapsed) details.run();
  };

  return h("tr", { "data-key": k.name, "data-state": trouble(k)?.[0], onclick: open },
    cell("name", h("div", { className: "named" }, emblem(k.name), h("a", { className: "name", href }, k.name),
      k.redeemable && trait("ticket", "Vouchers"), k.restricted && trait("lock", "Restricted"), stateBadge(k))),
    cell("example", example(k)),
    cell("issued", issued(k)),
    cell("left", h("span", { className: "amount", style: `--share: ${k.left / k.size}`, title: `${percent(k.left, k.size)} of its keys` }, h("span", {}, left(k)))),
    cell("lasts", h("span", { className: !lasts.isFigure && "dim", title: lasts.reason }, lasts.text)),
    menuCell(k.name, () => [details, ...actionsOf(k)]));
}
