// The panel with the visits in a range of days or hours.
import { get, json } from "./api.js";
import { $, button, fact, h, put, render } from "./dom.js";
import { idOf } from "./domain-names.js";
import { age, count, plural } from "./format.js";
import { toast } from "./notify.js";
import { openMenu } from "./popup.js";
import { refresh } from "./router.js";
import { downloadCSV } from "./save.js";
import { chart, periodName, wallTime } from "./visits-chart.js";
import { drawRange, rangeOf } from "./visits-range.js";
import { waitForVisits } from "./visits-wait.js";

const regions = new Intl.DisplayNames("en", { type: "region" });
const dateFormat = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeZone: "UTC" });
const clockFormat = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });
const specialNames = new Map([["unknown", "Unknown"], ["direct", "Direct"], ["other", "Other"]]);
const expanded = new Set(); // the lists that show all names
let allTime = false; // the lists of details ignore the range

const sum = (list) => list.reduce((n, { visits }) => n + visits, 0);

// drawVisits moves the panel into parent, and shows a report for the range in params. It calls choose with the
// parameters of another one. Besides report, view has:
//
//   title     of the panel
//   name      for files
//   path      returns the request of the report, with further parameters
//   stats     of a single link
//   top       the top links, if there are several
//   reach     of a tag: how many of its links were visited
//   linksCSV  the request for a file of all these links
export function drawVisits(parent, view, params, choose) {
  const { report, stats } = view;
  const range = rangeOf(params);
  const periods = report.periods.map(({ start, visits }) => ({ start: wallTime(start), visits }));
  if ($("visit-panel").parentNode !== parent) parent.prepend($("visit-panel"));
  put($("visit-title"), view.title);
  drawRange(range, report, choose);
  render($("visit-figures"),
    fact("In this range", count(report.visits)), fact("All time", count(report.all_time.visits - (range.bots ? 0 : report.all_time.bots))),
    fact(range.bots ? "Bots, included" : "Bots, left out", count(report.bots)),
    stats ? fact("Last visit", lastVisit(stats))
      : fact(range.hourly ? "Most in an hour" : "Most in a day", count(Math.max(...periods.map(({ visits }) => visits)))));
  put($("visit-reach"), view.reach ? describeReach(view.reach) : "");
  put($("visit-lag"), report.lagging ? `Counted until ${clockFormat.format(Date.parse(report.counted_until))}. Later visits are still being counted.` : "");
  render($("chart"), chart(periods, range.hourly, report.tz));
  put($("visit-caveat"), report.approximate
    ? `Approximate: ${plural(report.approximate, "visit")} from before the upgrade, which kgs only knows by day or hour in UTC, with their bots.` : "");
  put($("visit-unit"), `${range.hourly ? "Hour" : "Day"} (${report.tz})`);
  render($("visit-days"), periods.toReversed().map((p) => h("tr", {}, h("th", { scope: "row" }, periodName(p, range.hourly)), h("td", {}, count(p.visits)))));
  render($("top-links"), topLinks(view.top));
  drawDetails(report, stats ?? report.all_time);
  $("visit-files").onclick = (event) => openMenu(event.currentTarget, files(view));
}

// An import keeps the number of visits, but not their times.
function lastVisit({ last_visit: time, visits }) {
  if (time) return age(time);
  return visits > 0 ? "Not known" : "Never";
}

function topLinks(answer) {
  const label = (link) => h("a", { href: `#links/${idOf(link)}`, title: link.url }, h("bdi", {}, idOf(link)), link.title && [" ", h("small", {}, h("bdi", {}, link.title))]);
  return answer?.links.length > 0 && top("Top links", answer.links, label, 10,
    answer.unranked && `links with up to ${plural(answer.unranked, "visit")} may be missing`);
}

function drawDetails({ details, all_time: totals }, ever) {
  const { countries, referrers, browsers, systems } = allTime ? ever : details;
  const named = ({ name }) => h("bdi", {}, specialNames.get(name) ?? name);
  const country = ({ name }) => h("bdi", {}, specialNames.get(name) ?? regions.of(name));
  const days = dateFormat.formatRange(Date.parse(details.since), Date.parse(details.before) - 1);
  const missing = details.undescribed ? `, without ${plural(details.undescribed, "visit")} from before the upgrade` : "";
  const inexact = allTime ? referrers?.some(({ name }) => name === "other") : details.inexact?.includes("referrer");
  function toggle() {
    allTime = !allTime;
    refresh();
  }
  render($("tops-range"), totals.visits > totals.bots && [
    h("span", {}, allTime ? "Visits without bots, all time" : `Visits without bots, ${days} (whole days in UTC)${missing}`),
    button({ className: "plain small", onclick: toggle }, allTime ? "Show this range" : "Show all time")]);
  render($("tops"), top("Countries", countries, country),
    top("Referrers", referrers, named, 6, inexact && "counts can be too low"),
    top("Browsers", browsers, named), top("Systems", systems, named));
}

function top(title, rows = [], label, most = 6, remark = "") {
  const [all, total] = [expanded.has(title), sum(rows)];
  const line = (row) => h("li", { style: `--share: ${row.visits / total}` }, label(row), h("span", {}, count(row.visits)));
  function toggle() {
    if (!expanded.delete(title)) expanded.add(title);
    refresh();
  }
  return rows.length > 0 && h("div", { "data-key": title },
    h("h3", {}, title, remark && [" ", h("small", {}, remark)]), h("ol", { role: "list" }, (all ? rows : rows.slice(0, most)).map(line)),
    rows.length > most && button({ className: "plain small", onclick: toggle }, all ? "Show fewer" : `Show all ${rows.length}`));
}

// describeReach has its own note about the lag, because polling updates the report's note, but not this count.
function describeReach({ visited, links, lagging, counted_until }) {
  const text = `${count(visited)} of ${plural(links, "link")} ${links === 1 ? "was" : "were"} visited`;
  return lagging ? `${text}, counted until ${clockFormat.format(Date.parse(counted_until))}. Reload to count again.` : `${text}.`;
}

const file = { ...json, read: (response) => response.blob(), patience: 600_000 }; // a million links take minutes

// files returns the menu of downloads, which come from the API.
function files({ name, report, path, linksCSV }) {
  const wait = async () => linksCSV && waitForVisits(); // the reports of one link and of unknown keys never lag
  const item = (text, ending, request) => ({
    text,
    symbol: "download",
    run: () => wait().then(() => get(request, { format: file })).then((blob) => downloadCSV(`visits-${name}-${ending}.csv`, [blob]), (error) => toast(`Not downloaded: ${error.message}`)),
  });
  return [
    item(`Visits by ${report.interval}`, `by-${report.interval}`, path({ format: "csv" })),
    linksCSV && item("Visits by link", "by-link", linksCSV),
    item("Countries, referrers and devices", "details", path({ format: "csv", table: "details" })),
  ];
}
