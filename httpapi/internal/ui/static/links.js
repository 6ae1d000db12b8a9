// The list of links.
import { pause } from "./api.js";
import { $, h, icon, neighbor, put, render } from "./dom.js";
import { idOf } from "./domain-names.js";
import { exportLinks } from "./export.js";
import { count, plural } from "./format.js";
import { fault } from "./forms.js";
import { importLinks } from "./import.js";
import { changeExpiry, changeOwners, changeTags, deleteLinks, pauseLinks, resumeLinks, retarget } from "./link-bulk.js";
import { drawExact, findExact, resolveSlash } from "./link-exact.js";
import { same } from "./link-fields.js";
import { hashWithoutFilter, showFilter } from "./link-filter.js";
import { createIn } from "./link-form.js";
import { firstPage, pageSize, readAll, readChangeable, readPage } from "./link-pages.js";
import { row, visitsOf } from "./link-row.js";
import { drawSelection, findGone, isEmpty, noTicks, targetOf, tick, tickedHere } from "./link-selection.js";
import { openMenu } from "./popup.js";
import { refresh, replace } from "./router.js";
import { may } from "./session.js";

const exactDelay = 200; // ms; most searches have ended by then
const period = 3000; // ms between two updates

const state = {
  // From the user.
  query: null, // {filter, order}
  cursors: [], // of the pages after the first, up to the wanted one
  ticks: noTicks,
  // From the node. The page stays on the screen until the next one has loaded.
  page: { links: [] }, // as firstPage returns it, with its query, cursors and filter; and progress if it is incomplete
  error: null,
  created: [], // new links, which are at the top in any order until the user does something else
  exact: [], // the links whose key is the search
};

let isCreating = false; // while showNew changes the address
let movedAt = -Infinity; // when the pointer last moved

const isReady = () => answersQuery() && state.page.cursors === state.cursors && !state.page.progress;
const answersQuery = () => state.page.query === state.query;
const hasOtherPages = ({ next, cursors }) => Boolean(next || cursors?.length);
const isFiltered = () => Object.keys(state.query.filter).length > 0;

// shownLinks leaves out the links of another search or page once the wanted one has failed.
function shownLinks() {
  const links = [...state.created, ...(isReady() || !state.error ? state.page.links : [])];
  return [...new Map(links.map((link) => [idOf(link), link])).values()];
}

function change(changes) {
  Object.assign(state, changes);
  draw();
}

export async function showLinks({ params, signal }) {
  const query = showFilter(params);
  createIn(query.filter.domain, isCreating);
  if (!same(query, state.query)) Object.assign(state, { query, cursors: [], ticks: noTicks, error: null });
  change({ created: isCreating ? state.created : [], exact: [] });
  if (!may("read")) return; // the view runs again once the token is known

  pointOutExact(signal);
  for (let background = false; !signal.aborted; background = true) {
    const start = performance.now();
    const isAiming = start - movedAt < period || $("menu").matches(":popover-open"); // a row must not move before a click
    if (!background || state.page.obstacle || !(isAiming || document.hidden)) await load({ signal, background });
    await pause(state.page.obstacle ? 1000 : Math.max(period, 20 * (performance.now() - start))); // a search can take a while
  }
}

async function load(options) {
  try {
    const page = await read(options);
    if (!page.links.length && page.cursors.length) return turn(page.cursors.slice(0, -1));

    const created = await readCreated(page, options);
    const isOnly = !hasOtherPages(page);
    const gone = await findGone(state.ticks, { links: [...created, ...page.links], filter: page.filter, isOnly }, options);
    options.signal.throwIfAborted();

    const { ticks } = state;
    const ids = ticks.isAll && isOnly ? tickedHere(ticks, page.links) : ticks.ids.filter((id) => !gone.includes(id));
    change({ page, created, error: null, ticks: { ...ticks, ids, isAll: ticks.isAll && !isOnly } });
  } catch (error) {
    if (options.signal.aborted || (options.background && isReady() && !(error.status >= 400 && error.status < 500))) return; // the banner reports a silent node
    const obstacle = error.code === "index_building" ? error : null;
    change({ error, page: { ...state.page, obstacle } });
  }
}

async function read(options) {
  const { query, cursors, page: { order } } = state;
  const filter = await resolveSlash(query.filter, options);
  const partial = (links, progress) => isReady() || change({ page: { ...(answersQuery() && state.page), query, cursors, filter, links, progress } });
  const page = await (cursors.length ? readPage(filter, order, cursors.at(-1), { ...options, partial }) : firstPage(filter, query.order, { ...options, partial }));
  const isWriter = may("write") && !may("editor"); // other roles need no second count
  const changeable = isWriter && (page.next || cursors.length) ? await readChangeable(filter, options) : null;
  return { ...page, query, cursors, filter, changeable };
}

// readCreated returns the new links as they are now.
async function readCreated(page, options) {
  const now = new Map(page.links.map((link) => [idOf(link), link]));
  const ids = state.created.map(idOf);
  for await (const links of readAll({ keys: ids.filter((id) => !now.has(id)) }, options)) links.forEach((link) => now.set(idOf(link), link));
  return ids.flatMap((id) => now.get(id) ?? []);
}

async function pointOutExact(signal) {
  await pause(exactDelay);
  const showsAll = isReady() && !state.page.next;
  if (signal.aborted || showsAll || state.cursors.length) return;

  const exact = await findExact(state.query.filter, signal);
  if (!signal.aborted && exact.length > 0) change({ exact });
}

// showNew puts a link at the top of the list, and returns its Copy button. Only a filter for its domain stays.
export function showNew(link) {
  if ($("links").hidden) return null;
  Object.assign(state, { created: [{ ...link, people_visits: 0 }, ...state.created].slice(0, pageSize), cursors: [], ticks: noTicks });
  isCreating = true;
  replace(hashWithoutFilter(link.domain ?? "default"));
  isCreating = false;
  return $("link-list").querySelector(".new .copy");
}

function turn(cursors) {
  Object.assign(state, { cursors, error: null });
  refresh();
}

function draw() {
  const { page, error, ticks, cursors } = state;
  const links = shownLinks();
  const isLoading = !isReady() && !error;
  const busiest = Math.max(...links.map((link) => visitsOf(link) ?? 0));
  const time = page.order === "updated" ? "updated_at" : "created_at";
  const ticked = tickedHere(ticks, links);
  const newest = state.created.map(idOf)[0];
  render($("link-list"), links.map((link) => row(link, { isNew: idOf(link) === newest, selected: ticked.includes(idOf(link)), busiest, time, on })));
  drawSelection(ticks, links, allChangeable());

  const withBots = page.links.some((link) => link.people_visits === undefined && link.total_visits !== undefined);
  put($("time-column"), time === "updated_at" ? "Changed" : "Created");
  put($("visits-column"), withBots ? "With bots" : "Visits");
  $("visits-column").title = `Visits of all time, ${withBots ? "with" : "without"} bots`;
  $("link-table").hidden = !links.length;
  $("link-table").ariaBusy = String(isLoading);

  const waiting = isFiltered() ? "Searching…" : "Loading…";
  put($("link-count"), isLoading ? waiting : isReady() ? total() : "");
  put($("link-progress"), isLoading && page.progress?.candidates ? progressText(page.progress) : "");
  put($("links-notice"), page.obstacle ? `The cluster is sorting the links for the first time: ${page.obstacle.progress ?? 0} %. Meanwhile they are sorted by key.` : "");
  fault($("links-fault"), error === page.obstacle ? null : error);
  drawExact(state.exact);
  render($("no-links"), isReady() && !links.length && emptyList());

  const before = page.exact && !page.next ? page.total - page.links.length : cursors.length * pageSize; // earlier pages may have changed
  $("pager").hidden = !cursors.length && !(answersQuery() && page.next);
  $("previous").disabled = isLoading || !cursors.length;
  $("next").disabled = !isReady() || !page.next;
  put($("page-range"), isReady() ? `${count(before + 1)}–${count(before + page.links.length)} of ${total()}` : "");
}

const amount = ({ total: n, exact }, least = 0) => (exact ? plural(n, "link") : `about ${plural(Math.max(n, least), "link")}`);

const total = () => amount(state.page, state.page.cursors.length * pageSize + state.page.links.length);

// allChangeable returns what "Select all" selects, in words, or null if the page shows all links.
function allChangeable() {
  const { page } = state;
  if (!answersQuery() || !hasOtherPages(page)) return null;
  return page.changeable ? amount(page.changeable) : total();
}

const progressText = ({ read: done, candidates }) => `${count(Math.min(done, candidates))} of ${plural(candidates, "link")}`;

function emptyList() {
  if (isFiltered()) return [icon("search"), h("p", {}, "No links match."), h("a", { href: hashWithoutFilter() }, "Show all links")];
  if (!may("write")) return [icon("link"), h("p", {}, "No links yet.")];
  return [icon("link"), h("p", {}, "No links yet. Paste a URL above."), h("button", { onclick: startImport }, "Import a file")];
}

const on = {
  // The rows of another search stay for a moment, but cannot be selected.
  select: (id, event) => change(answersQuery() ? { ticks: tick(state.ticks, shownLinks(), id, event) } : {}),
  edited: refresh,
  deleted(link) {
    neighbor($("link-list"), idOf(link)).focus();
    refresh();
  },
};

const selection = () => targetOf(state.ticks, state.page.filter, allChangeable());

function endSelection() {
  change({ ticks: noTicks });
  $("links-title").focus({ preventScroll: true });
}

const startImport = () => importLinks(() => turn([]), state.query.filter.domain);

function startExport() {
  if (!isEmpty(state.ticks)) return exportLinks({ ...selection().filter, ...(state.page.changeable && { changeable: true }) }, `the selection: ${selection().amount}`);

  const which = isFiltered() ? "the matching links" : "all links";
  exportLinks(answersQuery() ? state.page.filter : state.query.filter, isReady() ? `${which}: ${total().replace(/ links?$/, "")}` : which);
}

const actions = { tags: changeTags, expiry: changeExpiry, owner: changeOwners, retarget, pause: pauseLinks, resume: resumeLinks, delete: deleteLinks };
for (const [name, action] of Object.entries(actions)) {
  const done = (complete) => {
    if (complete && name === "delete") endSelection();
    refresh();
  };
  $(`bulk-${name}`).addEventListener("click", () => action({ ...selection(), onlyOwn: state.ticks.isAll, done }));
}

$("select-page").addEventListener("click", (event) => on.select(null, event));
$("select-none").addEventListener("click", endSelection);
$("select-matching").addEventListener("click", () => {
  change({ ticks: { ...noTicks, isAll: true } });
  $("bulk-tags").focus();
});

for (const [id, cursors] of [["next", () => [...state.cursors, state.page.next]], ["previous", () => state.cursors.slice(0, -1)]]) {
  $(id).addEventListener("click", () => {
    $("link-table").focus({ preventScroll: true });
    scrollTo(0, 0);
    turn(cursors());
  });
}

$("link-table").addEventListener("pointermove", () => { movedAt = performance.now(); });
$("files").addEventListener("click", () => openMenu($("files"), [
  may("write") && { text: "Import", symbol: "upload", run: startImport },
  { text: "Export", symbol: "download", run: startExport },
]));
