// The address after # selects a view and holds its state: #links?tag=go, #links/[DOMAIN/]KEY, #keys/NAME.
import { closeDialogs } from "./dialog.js";
import { $ } from "./dom.js";
import { closeMenu } from "./popup.js";
import { locked } from "./session.js";

let views = {};
let current = null; // {id, hash, abort}
const places = new Map(); // where the user left each view

// start takes a function for the id of each section. That gets {key, params, signal}, and runs again whenever its
// data may be stale. The signal aborts before the next run, and when the user leaves.
export function start(all) {
  views = all;
  history.scrollRestoration = "manual";
  addEventListener("hashchange", () => {
    closeDialogs();
    refresh();
  });
  document.addEventListener("kgs-self", refresh);
  document.addEventListener("visibilitychange", () => { if (current && !document.hidden) refresh(); });
}

export const hashOf = (path, params) => `#${path}?${new URLSearchParams(params)}`.replace(/\?$/, "");

// replace changes the address without a new entry in the history.
export function replace(hash) {
  history.replaceState(null, "", hash);
  refresh();
}

// lastHash returns the address at which the user left a view.
export const lastHash = (id) => places.get(id)?.hash ?? `#${id}`;

export function refresh() {
  const { id, tab, key, params } = route();
  const before = current;
  before?.abort.abort();
  current = { id, hash: location.hash || `#${id}`, abort: new AbortController() };
  if (before?.id !== id) {
    if (before) leave(before);
    $(id).hidden = false;
    if (before) enter(current);
  }
  markTab(tab);
  document.title = `${key || $(`${id}-title`).textContent} · kgs`;
  views[id]?.({ key, params, signal: current.abort.signal });
}

// tabs returns the links to the views that the token allows: those for daily work, then those for administration.
const tabs = () => [...document.querySelectorAll(":is(.top nav, .subtabs) a:not([hidden], #administration)")];

// markTab highlights a tab. The tabs for administration appear below Cluster, while one of them is open.
function markTab(name) {
  for (const a of tabs()) a.ariaCurrent = a.hash === `#${name}` ? "page" : null;

  const inAdministration = Boolean($("subtabs").querySelector("[aria-current]:not([hidden])"));
  $("subtabs").hidden = !inAdministration;
  $("administration").ariaCurrent = inAdministration ? "true" : null;
}

// Below these tabs, each item has a page.
const pages = {
  links: { id: "link", key: /^([a-z\d.-]+\/)?[\w-][\w.-]*$/ },
  keys: { id: "keyspace", key: /^[\w-][\w.-]*$/ },
};

function route() {
  if (locked()) return { id: "sign-in" };
  const [, name, key, query] = /^#?([^/?]*)\/?([^?]*)(.*)/.exec(location.hash);
  const tab = tabs().some((a) => a.hash === `#${name}`) ? name : tabs()[0].hash.slice(1);
  const params = new URLSearchParams(query);
  const page = pages[name];
  return name === tab && page?.key.test(key) ? { id: page.id, tab, key, params } : { id: tab, tab, params };
}

function leave({ id, hash }) {
  closeMenu();
  closeDialogs();
  places.set(id, { hash, top: scrollY, focused: document.activeElement });
  $(id).hidden = true;
}

function enter({ id, hash }) {
  const place = places.get(id);
  const back = place?.hash === hash && $(id).contains(place.focused);
  (back ? place.focused : $(`${id}-title`)).focus({ preventScroll: true });
  scrollTo(0, back ? place.top : 0);
}
