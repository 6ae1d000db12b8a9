// A bar chart of visits.
import { barChart } from "./chart.js";

const mostBars = 100; // a range with more days has a bar per week
const mostTicks = 7; // a narrow chart shows every other one
const hour = 3_600_000;

const dateFormat = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeZone: "UTC" });
const hourFormat = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", timeZone: "UTC" });
const dayTick = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short", timeZone: "UTC" });
const hourTick = new Intl.DateTimeFormat("en-GB", { timeStyle: "short", timeZone: "UTC" });

// wallTime returns the milliseconds at which clocks in UTC show the same as a time with an offset.
export const wallTime = (text) => Date.parse(`${text.slice(0, 19)}Z`);
export const periodName = ({ start }, hourly) => (hourly ? hourFormat : dateFormat).format(start);

// chart takes {start, visits} for each day or hour, with start as a wallTime in the zone.
export function chart(periods, hourly, zone) {
  const weekly = !hourly && periods.length > mostBars;
  const unit = weekly ? "week" : hourly ? "hour" : "day";
  const bars = weekly ? group(periods, 7) : periods.map((p) => ({ ...p, name: periodName(p, hourly) }));
  const tickOf = ticks(bars, hourly);
  return barChart(bars.map((bar, i) => ({ name: bar.name, value: bar.visits, tick: tickOf[i] })), {
    noun: "visit",
    title: `Visits per ${unit}`,
    empty: "No visits in this range",
    caption: `${dateFormat.formatRange(periods[0].start, periods.at(-1).start)}, per ${unit}, ${zone}`,
  });
}

// ticks labels evenly spaced bars. It chooses round hours, and labels midnight with its date.
function ticks(bars, hourly) {
  const least = Math.ceil(bars.length / mostTicks);
  const step = hourly ? [1, 2, 3, 4, 6, 12].find((n) => n >= least) ?? 24 * Math.ceil(least / 24) : least;
  return bars.map(({ start }, i) => {
    const n = hourly ? Math.floor(start / hour) : i;
    return n % step === 0 && (hourly && n % 24 ? hourTick : dayTick).format(start);
  });
}

// group counts back from the last day, so that the latest bar is a full one.
function group(days, size) {
  const bars = [];
  for (let end = days.length; end > 0; end -= size) {
    const part = days.slice(Math.max(0, end - size), end);
    bars.unshift({ start: part[0].start, name: dateFormat.formatRange(part[0].start, part.at(-1).start), visits: part.reduce((n, d) => n + d.visits, 0) });
  }
  return bars;
}
