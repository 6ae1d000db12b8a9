// A bar chart of visits.
import { h } from "./dom.js";
import { count, plural } from "./format.js";

const mostBars = 100; // a range with more days has a bar per week

const dateFormat = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeZone: "UTC" });
const hourFormat = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", timeZone: "UTC" });

// wallTime returns the milliseconds at which clocks in UTC show the same as a time with an offset.
export const wallTime = (text) => Date.parse(`${text.slice(0, 19)}Z`);
export const periodName = ({ start }, hourly) => (hourly ? hourFormat : dateFormat).format(start);

// chart takes {start, visits} for each day or hour, with start as a wallTime in the zone.
export function chart(periods, hourly, zone) {
  const weekly = !hourly && periods.length > mostBars;
  const unit = weekly ? "week" : hourly ? "hour" : "day";
  const bars = weekly ? group(periods, 7) : periods.map((p) => ({ name: periodName(p, hourly), visits: p.visits }));
  const peak = bars.reduce((a, b) => (b.visits >= a.visits ? b : a));
  const top = ceiling(peak.visits);
  const summary = peak.visits ? `Visits per ${unit}, at most ${count(peak.visits)}: ${peak.name}` : "No visits in this range";
  return h("div", { className: "chart", role: "img", ariaLabel: summary },
    h("div", { className: "scale" }, [top, top / 2, 0].map((n) => h("span", {}, count(n)))),
    h("div", { className: "bars" },
      bars.map(({ name, visits }, i) =>
        h("i", { style: `--share: ${visits / top}; --at: ${(100 * (i + 0.5)) / bars.length}%`, "data-tip": `${name}: ${plural(visits, "visit")}` })),
      !peak.visits && h("p", {}, summary)),
    h("div", { className: "axis" }, [periodName(periods[0], hourly), `per ${unit}, ${zone}`, periodName(periods.at(-1), hourly)].map((text) => h("span", {}, text))));
}

// group counts back from the last day, so that the latest bar is a full one.
function group(days, size) {
  const bars = [];
  for (let end = days.length; end > 0; end -= size) {
    const part = days.slice(Math.max(0, end - size), end);
    bars.unshift({ name: dateFormat.formatRange(part[0].start, part.at(-1).start), visits: part.reduce((n, d) => n + d.visits, 0) });
  }
  return bars;
}

// ceiling returns a round, even number of at least n.
function ceiling(n) {
  const power = 10 ** Math.floor(Math.log10(n));
  const step = Math.max(2, n < 3 * power ? power / 5 : power);
  return Math.max(step, Math.ceil(n / step) * step);
}
