// The visits of all links, a tag or a domain, or to unknown keys, updated while the page is open.
import { get } from "./api.js";
import { $, button, put, render } from "./dom.js";
import { hostNamed, scope, withParams } from "./domain-names.js";
import { follow } from "./follow.js";
import { fault } from "./forms.js";
import { readLevel } from "./health.js";
import { hashOf, replace } from "./router.js";
import { TagInput } from "./tag-input.js";
import { drawVisits } from "./visits.js";
import { rangeQuery } from "./visits-range.js";

const state = { params: null, visits: null, error: null }; // visits has the parameters that it was read for
let ranking = { due: 0 }; // the top links, and when to read them again
let counted = {}; // the reach of a tag, and the parameters that it was read for

const given = (params) => Object.fromEntries(Object.entries(params).filter(([, value]) => value));
const change = (params) => replace(hashOf("visits", given({ ...Object.fromEntries(state.params), ...params })));

const tagInput = new TagInput("tag", "Tag", (tags) => change({ tag: tags.at(-1) }));
$("visit-scope").prepend(tagInput.el);
$("visit-domain").addEventListener("change", (event) => change({ domain: event.target.value }));
document.addEventListener("kgs-self", () => { $("visits-body").hidden = true; }); // another token may see less

export function showVisits({ params, signal }) {
  const unknown = params.get("of") === "unknown";
  const links = given({ tag: !unknown && params.get("tag"), domain: params.get("domain") });
  state.params = params;
  drawScope(unknown, links);
  follow(state, (options) => read(unknown, links, params, options), draw, signal);
}

function draw() {
  const { params, visits, error } = state;
  const building = error?.code === "index_building";
  put($("visits-notice"), building ? `Adding up the visits of all links for the first time: ${error.progress ?? 0} %` : "");
  fault($("visits-fault"), building ? null : error);
  if (!error) drawVisits($("visits-body"), visits, params, (range) => change({ days: "", from: "", to: "", by: "", bots: "", ...range }));
  $("visits-body").hidden = visits?.params !== params;
}

function drawScope(unknown, links) {
  render($("visit-kinds"),
    button({ ariaPressed: String(!unknown), onclick: () => change({ of: "" }) }, "Links"),
    button({ ariaPressed: String(unknown), onclick: () => change({ of: "unknown" }) }, "Unknown keys"));
  tagInput.value = [links.tag];
  tagInput.el.hidden = $("most-visited").hidden = unknown;
  $("visit-domain").value = links.domain ?? "";
  $("most-visited").href = hashOf("links", { ...links, order: "people" });
}

// topLinks can take a while with many links. So updates in the background use at most a twentieth of the time.
async function topLinks(query, options) {
  const start = performance.now();
  if (options.background && start < ranking.due) return ranking.top;
  const top = await get(withParams("v1/visits/top", query), { ...options, slow: true });
  ranking = { top, due: start + 20 * (performance.now() - start) };
  return top;
}

// readReach may read every link of a tag, so updates in the background keep its answer. The report works without it.
async function readReach(links, params, options) {
  if (!links.tag) return null;
  if (options.background && counted.params === params) return counted.reach;
  const reach = await get(withParams("v1/visits/reach", { ...links, ...scope(links.domain), ...readLevel() }), { ...options, slow: true }).catch(() => null);
  counted = { params, reach };
  return reach;
}

async function read(unknown, links, params, options) {
  const query = { ...links, ...scope(links.domain), ...rangeQuery(params), ...readLevel() };
  const path = (more) => withParams(unknown ? "v1/visits/unknown" : "v1/visits", { ...query, ...more });
  const [report, top, reach] = await Promise.all([get(path(), options), unknown ? null : topLinks(query, options), readReach(links, params, options)]);
  const linksCSV = !unknown && withParams("v1/visits/links", { ...query, format: "csv" });
  const which = `${links.domain ? ` of ${hostNamed(links.domain)}` : ""}${links.tag ? ` tagged ${links.tag}` : ""}`;
  const title = unknown ? `Unknown keys${which}` : which ? `Links${which}` : "All links";
  const name = unknown ? "unknown" : links.tag ?? links.domain ?? "all";
  return { visits: { report, top, reach, path, linksCSV, title, name, params } };
}
