// The range of a report: its parameters in the address, its controls, and its query. Days are those of the browser's zone.
import { $, button, render } from "./dom.js";

const presets = new Map([[1, "24 hours"], [7, "7 days"], [30, "30 days"], [90, "90 days"], [365, "Year"]]);
const day = 86_400_000; // ms
const keptDays = 400;
const daysWithHours = 7; // the cluster keeps 192 hours

const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
const zone = timeZone && timeZone !== "Etc/Unknown" ? timeZone : "UTC";

// Dates are the milliseconds of their midnight in UTC, so that each day has the same length.
const dateOf = (ms) => new Date(ms).toISOString().slice(0, 10);
const today = () => Math.floor((Date.now() - new Date().getTimezoneOffset() * 60_000) / day) * day;
const oldest = () => today() - (keptDays - 1) * day;

// rangeOf reads the parameters days, or from and to, and by and bots. It moves dates into the days that are kept.
export function rangeOf(params) {
  const ends = ["from", "to"].map((name) => Math.min(Math.max(Math.floor(Date.parse(params.get(name)) / day) * day, oldest()), today()));
  const preset = !ends.every(Number.isFinite) && (presets.has(Number(params.get("days"))) ? Number(params.get("days")) : 30);
  const [first, last] = preset ? [today() - (preset - 1) * day, today()] : ends.sort((a, b) => a - b);
  const hasHours = first > today() - daysWithHours * day;
  return { preset, first, last, hasHours, hourly: preset === 1 || (hasHours && params.get("by") === "hour"), bots: params.has("bots") };
}

// rangeQuery returns the parameters of the API for those of the address.
export function rangeQuery(params) {
  const { preset, first, last, hourly, bots } = rangeOf(params);
  const ends = preset ? { last: hourly ? 24 * preset : preset } : { since: dateOf(first), before: dateOf(last + day) };
  return { interval: hourly ? "hour" : "day", ...ends, tz: zone, bots: bots ? "include" : "exclude" };
}

// drawRange sets the controls. They call choose with the parameters of another range.
export function drawRange({ preset, last, hasHours, hourly, bots }, report, choose) {
  const [form, byHour, withBots] = [$("range"), $("hourly").control, $("with-bots").control];
  const { from, to } = form.elements;
  const dates = { from: report.since.slice(0, 10), to: preset ? report.periods.at(-1).start.slice(0, 10) : dateOf(last) };
  const change = (ends) => choose({ ...ends, ...(byHour.checked && preset !== 1 && { by: "hour" }), ...(withBots.checked && { bots: "1" }) });
  render($("presets"), Array.from(presets, ([days, text]) =>
    button({ ariaPressed: String(days === preset), onclick: () => choose({ days, ...(bots && { bots: "1" }) }) }, text)));
  for (const input of [from, to]) Object.assign(input, { min: dateOf(oldest()), max: dateOf(today()) });
  if (!form.contains(document.activeElement)) [from.value, to.value] = [dates.from, dates.to];
  form.onchange = () => { if (form.checkValidity()) change({ from: from.value, to: to.value }); };
  $("hourly").hidden = !hasHours || preset === 1;
  [byHour.checked, withBots.checked] = [hourly, bots];
  byHour.onchange = withBots.onchange = () => change(preset ? { days: preset } : dates);
}
