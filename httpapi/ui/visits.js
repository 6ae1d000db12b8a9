// The visits of a link in a range of days. Days are in UTC, as the cluster counts them.
import { $, button, fact, h, render } from "./dom.js";
import { age, count } from "./format.js";
import { chart, dayName } from "./visits-chart.js";

const presets = new Map([[7, "7 days"], [30, "30 days"], [90, "90 days"], [365, "Year"]]);
const mostDays = 400; // that the cluster keeps
const mostNames = 6; // per list
const day = 86_400_000; // ms

const dateOf = (ms) => new Date(ms).toISOString().slice(0, 10);
const sum = (list) => list.reduce((n, { visits }) => n + visits, 0);

// drawVisits shows the range in params: days, or from and to. It calls choose with the parameters of another one.
export function drawVisits(stats, params, choose) {
  const { first, last, preset } = rangeOf(params, stats);
  const known = new Map(stats.days.map(({ date, visits }) => [date, visits]));
  const dates = Array.from({ length: (last - first) / day + 1 }, (_, i) => dateOf(first + i * day));
  const days = dates.map((date) => ({ date, visits: known.get(date) ?? 0 }));
  drawRange(dates, preset, choose);
  render($("visit-figures"),
    fact("In this range", count(sum(days))), fact("All time", count(stats.visits)),
    fact("Bots, all time", count(stats.bots)), fact("Last visit", stats.last_visit ? age(stats.last_visit) : "Never"));
  render($("chart"), chart(days));
  render($("visit-days"), days.toReversed().map(({ date, visits }) => h("tr", {}, h("th", { scope: "row" }, dayName(date)), h("td", {}, count(visits)))));
  render($("tops"), top("Referrers", stats.referrers), top("Browsers", stats.browsers), top("Systems", stats.systems));
}

function rangeOf(params, stats) {
  const ends = ["from", "to"].map((name) => Math.floor(Date.parse(params.get(name)) / day) * day);
  if (ends.every(Number.isFinite)) {
    const last = Math.max(...ends);
    return { first: Math.max(Math.min(...ends), last - (mostDays - 1) * day), last };
  }
  const preset = presets.has(Number(params.get("days"))) ? Number(params.get("days")) : 30;
  const last = Date.parse([dateOf(Date.now()), ...stats.days.map(({ date }) => date)].sort().at(-1)); // the node's clock can be ahead
  return { first: last - (preset - 1) * day, last, preset };
}

function drawRange(dates, preset, choose) {
  render($("presets"), Array.from(presets, ([days, text]) => button({ ariaPressed: String(days === preset), onclick: () => choose({ days }) }, text)));
  const form = $("range");
  const { from, to } = form.elements;
  if (!form.contains(document.activeElement)) [from.value, to.value] = [dates[0], dates.at(-1)];
  form.onchange = () => { if (form.checkValidity()) choose({ from: from.value, to: to.value }); };
}

function top(title, names) {
  const line = ({ name, visits }) => h("li", { style: `--share: ${visits / sum(names)}` }, h("bdi", {}, name), h("span", {}, count(visits)));
  return names.length > 0 && h("div", {},
    h("h3", {}, title, " ", h("small", {}, "all time")), h("ol", { role: "list" }, names.slice(0, mostNames).map(line)));
}
