// The panel with the visits in a range of days or hours. These are in UTC, as the cluster counts them.
import { $, button, fact, h, put, render } from "./dom.js";
import { age, count } from "./format.js";
import { openMenu } from "./popup.js";
import { refresh } from "./router.js";
import { download } from "./save.js";
import { chart, periodName } from "./visits-chart.js";

// The queries for all periods that the cluster keeps.
export const allDays = { interval: "day", last: 400 };
export const allHours = { interval: "hour", last: 192 };

const presets = new Map([[1, "24 hours"], [7, "7 days"], [30, "30 days"], [90, "90 days"], [365, "Year"]]);
const hour = 3_600_000; // ms
const day = 24 * hour;
const regions = new Intl.DisplayNames("en", { type: "region" });
const expanded = new Set(); // the lists that show all names

const dateOf = (ms) => new Date(ms).toISOString().slice(0, 10);
const sum = (list) => list.reduce((n, { visits }) => n + visits, 0);
const countryName = (code) => (code === "unknown" ? "Unknown" : regions.of(code));

// rangeOf reads the parameters days, or from and to, and by.
function rangeOf(params) {
  const ends = ["from", "to"].map((name) => Math.floor(Date.parse(params.get(name)) / day) * day);
  const custom = ends.every(Number.isFinite);
  const last = Math.max(...ends);
  const preset = !custom && (presets.has(Number(params.get("days"))) ? Number(params.get("days")) : 30);
  const days = preset || Math.min((last - Math.min(...ends)) / day + 1, allDays.last);
  const hasHours = days * 24 <= allHours.last && (!custom || Math.min(...ends) > Date.now() - allHours.last * hour);
  return { preset, days, last, hasHours, hourly: preset === 1 || (hasHours && params.get("by") === "hour") };
}

export const isHourly = (params) => rangeOf(params).hourly;

// periodsIn returns each period of the range, with its start in milliseconds.
function periodsIn({ preset, days, last, hourly }, counted) {
  const step = hourly ? hour : day;
  const known = new Map(counted.map(({ start, visits }) => [Date.parse(start), visits]));
  const end = preset ? Math.max(Math.floor(Date.now() / step) * step, ...known.keys()) + step : last + day; // the node's clock can be ahead
  return Array.from({ length: (days * day) / step }, (_, i) => end - days * day + i * step).map((start) => ({ start, visits: known.get(start) ?? 0 }));
}

// drawVisits moves the panel into parent, and shows the range in params. It calls choose with the parameters of
// another one. stats are those of a link or a sum, with a title, a name for files, and periods as isHourly demands.
export function drawVisits(parent, stats, params, choose) {
  const range = rangeOf(params);
  const periods = periodsIn(range, stats.periods);
  const countries = stats.countries ?? [];
  if ($("visit-panel").parentNode !== parent) parent.prepend($("visit-panel"));
  put($("visit-title"), stats.title);
  drawRange(range, { from: dateOf(periods[0].start), to: dateOf(periods.at(-1).start) }, choose);
  render($("visit-figures"),
    fact("In this range", count(sum(periods))), fact("All time", count(stats.visits)), fact("Bots, all time", count(stats.bots)),
    stats.key ? fact("Last visit", stats.last_visit ? age(stats.last_visit) : "Never")
      : fact(range.hourly ? "Most in an hour" : "Most in a day", count(Math.max(...periods.map(({ visits }) => visits)))));
  render($("chart"), chart(periods, range.hourly));
  put($("visit-unit"), range.hourly ? "Hour (UTC)" : "Day (UTC)");
  render($("visit-days"), periods.toReversed().map((p) => h("tr", {}, h("th", { scope: "row" }, periodName(p, range.hourly)), h("td", {}, count(p.visits)))));
  render($("tops"), top("Countries", countries.map(({ name, visits }) => ({ name: countryName(name), visits })), stats.key ? 6 : 12),
    top("Referrers", stats.referrers), top("Browsers", stats.browsers), top("Systems", stats.systems));
  $("visit-files").onclick = (event) => openMenu(event.currentTarget, files(stats.name, periods, range.hourly, countries));
}

function drawRange({ preset, hasHours, hourly }, dates, choose) {
  render($("presets"), Array.from(presets, ([days, text]) => button({ ariaPressed: String(days === preset), onclick: () => choose({ days }) }, text)));
  const [form, box] = [$("range"), $("hourly").control];
  const { from, to } = form.elements;
  const by = () => box.checked && { by: "hour" };
  if (!form.contains(document.activeElement)) [from.value, to.value] = [dates.from, dates.to];
  form.onchange = () => { if (form.checkValidity()) choose({ from: from.value, to: to.value, ...by() }); };
  $("hourly").hidden = !hasHours || preset === 1;
  box.checked = hourly;
  box.onchange = () => choose({ ...(preset ? { days: preset } : dates), ...by() });
}

function top(title, names = [], most = 6) {
  const [all, total] = [expanded.has(title), sum(names)];
  const line = ({ name, visits }) => h("li", { style: `--share: ${visits / total}` }, h("bdi", {}, name), h("span", {}, count(visits)));
  function toggle() {
    if (!expanded.delete(title)) expanded.add(title);
    refresh();
  }
  return names.length > 0 && h("div", { "data-key": title },
    h("h3", {}, title, " ", h("small", {}, "all time")), h("ol", { role: "list" }, (all ? names : names.slice(0, most)).map(line)),
    names.length > most && button({ className: "plain small", onclick: toggle }, all ? "Show fewer" : `Show all ${names.length}`));
}

// files returns the menu of downloads. They have the same columns as those of the API.
function files(name, periods, hourly, countries) {
  const label = (ms) => (hourly ? new Date(ms).toISOString().replace(".000", "") : dateOf(ms));
  const tables = [[hourly ? "hour" : "day", periods.map((p) => [label(p.start), p.visits])], ["country", countries.map((c) => [c.name, c.visits])]];
  return tables.filter(([, rows]) => rows.length).map(([unit, rows]) => ({
    text: `Visits by ${unit}`,
    symbol: "download",
    run: () => download(`visits-${name}-by-${unit}.csv`, [[unit, "visits"], ...rows].map((row) => `${row}\n`)),
  }));
}
