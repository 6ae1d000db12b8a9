// The visits of all links, a tag or a domain, or to unknown keys, updated while the page is open.
import { get, pause } from "./api.js";
import { $, button, put, render } from "./dom.js";
import { hostNamed, scope, withParams } from "./domain-names.js";
import { fault } from "./forms.js";
import { readLevel } from "./health.js";
import { hashOf, replace } from "./router.js";
import { TagInput } from "./tag-input.js";
import { allDays, allHours, drawVisits, isHourly } from "./visits.js";

const period = 3000; // ms
let shown = {}; // the parameters

const given = (params) => Object.fromEntries(Object.entries(params).filter(([, value]) => value));
const change = (params) => replace(hashOf("visits", given({ ...shown, ...params })));

const tagInput = new TagInput("tag", "Tag", (tags) => change({ tag: tags.at(-1) }));
$("visit-scope").prepend(tagInput.el);
$("visit-domain").addEventListener("change", (event) => change({ domain: event.target.value }));
document.addEventListener("kgs-self", () => { $("visits-body").hidden = true; }); // another token may see less

export async function showVisits({ params, signal }) {
  shown = Object.fromEntries(params);
  const unknown = shown.of === "unknown";
  const links = given({ tag: !unknown && shown.tag, domain: shown.domain });
  drawScope(unknown, links);
  for (let background = false; !signal.aborted; background = true) {
    try {
      if (!background || !document.hidden) await load(unknown, links, params, { signal, background });
    } catch (error) {
      if (signal.aborted) return;
      if (!background) $("visits-body").hidden = true; // it shows another selection
      explain(error);
    }
    await pause(period);
  }
}

function explain(error) {
  const building = error?.code === "index_building";
  put($("visits-notice"), building ? `Adding up the visits of all links for the first time: ${error.progress ?? 0} %` : "");
  fault($("visits-fault"), building ? null : error);
}

function drawScope(unknown, links) {
  render($("visit-kinds"),
    button({ ariaPressed: String(!unknown), onclick: () => change({ of: "" }) }, "Links"),
    button({ ariaPressed: String(unknown), onclick: () => change({ of: "unknown" }) }, "Unknown keys"));
  tagInput.value = [links.tag];
  tagInput.el.hidden = $("most-visited").hidden = unknown;
  $("visit-domain").value = links.domain ?? "";
  $("most-visited").href = hashOf("links", { ...links, order: "visits" });
}

async function load(unknown, links, params, options) {
  const query = { ...links, ...scope(links.domain), ...(isHourly(params) ? allHours : allDays), ...readLevel() };
  const report = await get(withParams(unknown ? "v1/visits/unknown" : "v1/visits", query), options);
  const which = `${links.domain ? ` of ${hostNamed(links.domain)}` : ""}${links.tag ? ` tagged ${links.tag}` : ""}`;
  const title = unknown ? `Unknown keys${which}` : which ? `Links${which}` : "All links";
  const name = unknown ? "unknown" : links.tag ?? links.domain ?? "all";
  explain(null);
  drawVisits($("visits-body"), { ...report.all_time, periods: report.periods, title, name }, params,
    (range) => change({ days: "", from: "", to: "", by: "", ...range }));
  $("visits-body").hidden = false;
}
