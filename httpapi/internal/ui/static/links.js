// The list of links.
import { pause } from "./api.js";
import { $, h, icon, neighbor, put, render } from "./dom.js";
import { idOf } from "./domain-names.js";
import { exportLinks } from "./export.js";
import { count, plural } from "./format.js";
import { fault } from "./forms.js";
import { importLinks } from "./import.js";
import { drawExact, findExact, isLikePrintedKey, resolveSlash } from "./link-exact.js";
import { same } from "./link-fields.js";
import { hashWithoutFilter, showFilter } from "./link-filter.js";
import { firstPage, pageSize, readPage, readTotal } from "./link-pages.js";
import { row, visitsOf } from "./link-row.js";
import { Selection } from "./link-selection.js";
import { openMenu } from "./popup.js";
import { refresh, replace } from "./router.js";
import { may } from "./session.js";

const exactDelay = 200; // ms; most searches have ended by then
const period = 3000; // ms between two updates of the visits

let query = null; // {filter, order}
let cursors = []; // of the pages after the first, up to the current one
let page = { links: [] }; // as firstPage returns it
let status = "loading"; // or "ready", or "failed"
let rowsOf = null; // the query that the rows on the screen answer
let pinned = []; // new links, which are at the top in any order until the list is read again
let created = null; // the link that showNew passes to showLinks
let exact = []; // the links whose key is the search
let progress = null; // of a search that is loading: {read, candidates}
let hasActed = false; // on the selection, since the page was read
const selection = new Selection(draw, reloadAfterAction);

export async function showLinks({ params, signal }) {
  const wanted = showFilter(params);
  if (wanted.filter.domain !== query?.filter.domain && !created) createIn(wanted.filter.domain);
  if (isLikePrintedKey(wanted.filter.search)) {
    query ??= { ...wanted }; // Import and Export need one meanwhile
    wanted.filter = await resolveSlash(wanted.filter, signal);
    if (signal.aborted) return;
  }
  if (!same(wanted, query)) {
    [query, cursors, status] = [wanted, [], "loading"];
    selection.clear();
  }
  pinned = created ? [created, ...pinned].slice(0, pageSize) : [];
  created = null;
  exact = [];
  progress = null;
  pointOutExact(signal);
  if (status !== "ready" || pinned.length) draw();
  do {
    await load(signal);
    await pause(1000);
  } while (!signal.aborted && page.obstacle?.code === "index_building" && !cursors.length);
  await updateRows(signal);
}

// updateRows keeps the visits up to date. It moves no row, because the user may be about to click one. A search can
// take a while, so the updates use at most a twentieth of the time.
async function updateRows(signal) {
  for (let took = 0; !signal.aborted;) {
    await pause(Math.max(period, 20 * took));
    if (signal.aborted || document.hidden || status !== "ready") continue;

    const start = performance.now();
    const fresh = await readPage(query.filter, page.order, cursors.at(-1), { signal, background: true }).catch(() => null); // the banner reports a silent node
    took = performance.now() - start;
    if (!fresh || signal.aborted) continue;

    const byID = new Map(fresh.links.map((link) => [idOf(link), link]));
    const links = page.links.map((link) => byID.get(idOf(link)) ?? link);
    if (same(links, page.links)) continue;
    page.links = links;
    draw();
  }
}

async function pointOutExact(signal) {
  await pause(exactDelay);
  const showsAll = status === "ready" && !page.next;
  if (signal.aborted || showsAll || cursors.length) return;

  const links = await findExact(query.filter, signal);
  if (signal.aborted || !links.length) return;
  exact = links;
  draw();
}

// createIn selects the domain of new links. Without a name, that is the first one.
function createIn(domain) {
  const select = $("create").elements.domain;
  select.selectedIndex = Math.max(0, [...select.options].findIndex((option) => option.value === domain));
}

// showNew puts a link at the top of the list, and returns its Copy button. Only a filter for its domain stays.
export function showNew(link) {
  if ($("links").hidden) return null;
  created = { ...link, total_visits: 0 };
  cursors = [];
  selection.clear();
  replace(hashWithoutFilter(link.domain ?? "default"));
  return $("link-list").querySelector(".new .copy");
}

async function load(signal) {
  const options = { signal, partial };
  try {
    if (cursors.length) Object.assign(page, await readPage(query.filter, page.order, cursors.at(-1), options));
    else page = await firstPage(query.filter, query.order, options);
    if (!page.links.length && cursors.pop()) return await load(signal);
    if (hasActed) await followAction(signal);
    status = "ready";
    fault($("links-fault"), null);
  } catch (error) {
    if (signal.aborted) return;
    if (status !== "ready") [page.links, status] = [[], "failed"]; // they belong to another search or page
    page.obstacle = error.code === "index_building" ? error : null;
    fault($("links-fault"), page.obstacle ? null : error);
  }
  drawAnswer();
}

async function followAction(signal) {
  if (cursors.length) Object.assign(page, await readTotal(query.filter, signal));
  selection.follow(page.links, !page.next && !cursors.length);
  hasActed = false;
}

function partial(links, searched) {
  if (status === "ready") return;
  page.links = links;
  if (searched.candidates) progress = searched;
  drawAnswer();
}

// The rows of the previous query stay while the next one loads. If they were selected meanwhile, an action would
// change links that are no longer shown.
function drawAnswer() {
  if (rowsOf !== query) selection.clear();
  rowsOf = query;
  draw();
}

function restart() {
  cursors = [];
  refresh();
}

function reloadAfterAction() {
  hasActed = true;
  refresh();
}

const startImport = () => importLinks(restart, query.filter.domain);

function startExport() {
  if (!selection.isEmpty) {
    const { filter, amount } = selection.target();
    return exportLinks({ filter, amount: `the selection: ${amount}` });
  }
  const which = filtered() ? "the matching links" : "all links";
  exportLinks({ filter: query.filter, amount: status === "ready" ? `${which}: ${total().replace(/ links?$/, "")}` : which });
}

const filtered = () => Object.keys(query.filter).length > 0;

const on = {
  select: (link, event) => selection.toggle(idOf(link), event),
  edited: refresh,
  deleted(link) {
    const key = idOf(link);
    const next = neighbor($("link-list"), key);
    selection.remove(key);
    page.total--; // only the first page brings a new total
    refresh();
    return next;
  },
};

function draw() {
  const links = [...new Map([...pinned, ...page.links].map((link) => [idOf(link), link])).values()];
  const ready = status === "ready";
  const busiest = Math.max(...links.map((link) => visitsOf(link) ?? 0));
  const time = page.order === "updated" ? "updated_at" : "created_at";
  selection.show(links, ready && (page.next || cursors.length) ? { filter: query.filter, amount: total() } : null);
  render($("link-list"), links.map((link) => row(link, { isNew: idOf(link) === idOf(pinned[0] ?? {}), selected: selection.has(link), busiest, time, on })));
  put($("time-column"), time === "updated_at" ? "Changed" : "Created");
  const withBots = page.links.some((link) => link.people_visits === undefined && link.total_visits !== undefined);
  put($("visits-column"), withBots ? "With bots" : "Visits");
  $("visits-column").title = `Visits of all time, ${withBots ? "with" : "without"} bots`;
  $("link-table").hidden = !links.length;
  $("link-table").ariaBusy = String(status === "loading");
  put($("link-count"), { ready: ready && total(), loading: filtered() ? "Searching…" : "Loading…", failed: "" }[status]);
  put($("link-progress"), status === "loading" && progress ? progressText(progress) : "");
  drawExact(exact);
  put($("links-notice"), notice());
  render($("no-links"), ready && !links.length && emptyList());
  drawPager(ready);
}

function total() {
  if (page.exact) return plural(page.total, "link");
  return `about ${plural(Math.max(page.total, cursors.length * pageSize + page.links.length), "link")}`;
}

const progressText = ({ read, candidates }) => `${count(Math.min(read, candidates))} of ${plural(candidates, "link")}`;

function notice() {
  if (!page.obstacle) return "";
  return `The cluster is sorting the links for the first time: ${page.obstacle.progress ?? 0} %. Meanwhile they are sorted by key.`;
}

function emptyList() {
  if (filtered()) return [icon("search"), h("p", {}, "No links match."), h("a", { href: hashWithoutFilter() }, "Show all links")];
  if (!may("write")) return [icon("link"), h("p", {}, "No links yet.")];
  return [icon("link"), h("p", {}, "No links yet. Paste a URL above."), h("button", { onclick: startImport }, "Import a file")];
}

function drawPager(ready) {
  const before = cursors.length * pageSize;
  $("pager").hidden = !cursors.length && !page.next;
  $("previous").disabled = status === "loading" || !cursors.length;
  $("next").disabled = !ready || !page.next;
  put($("page-range"), ready ? `${count(before + 1)}–${count(before + page.links.length)} of ${total()}` : "");
}

function turn(to) {
  [cursors, status] = [to, "loading"];
  $("link-table").focus({ preventScroll: true });
  scrollTo(0, 0);
  refresh();
}

$("next").addEventListener("click", () => turn([...cursors, page.next]));
$("previous").addEventListener("click", () => turn(cursors.slice(0, -1)));
$("files").addEventListener("click", () => openMenu($("files"), [
  may("write") && { text: "Import", symbol: "upload", run: startImport },
  { text: "Export", symbol: "download", run: startExport },
]));
