// A bar chart.
import { h } from "./dom.js";
import { count, plural } from "./format.js";

// barChart takes {name, value, tick} for each bar. A tick labels the bar on the axis. noun is what the values count.
// Screen readers get the title and the highest bar, and empty replaces both if all values are 0.
export function barChart(bars, { noun, title, empty, caption }) {
  const peak = bars.reduce((a, b) => (b.value >= a.value ? b : a));
  const top = ceiling(peak.value);
  const position = (i) => `--at: ${(100 * (i + 0.5)) / bars.length}%`;

  return h("div", { className: "chart", role: "img", ariaLabel: peak.value ? `${title}, at most ${count(peak.value)}: ${peak.name}` : empty },
    h("div", { className: "scale" }, [top, top / 2, 0].map((n) => h("span", {}, count(n)))),
    h("div", { className: "bars" },
      bars.map(({ name, value }, i) => h("i", { style: `--share: ${value / top}; ${position(i)}`, "data-tip": `${name}: ${plural(value, noun)}` })),
      !peak.value && h("p", {}, empty)),
    h("div", { className: "axis" },
      h("div", { className: "ticks" }, bars.map(({ tick }, i) => tick && h("span", { style: position(i) }, tick))),
      caption));
}

// ceiling returns a round, even number of at least n.
function ceiling(n) {
  const power = 10 ** Math.floor(Math.log10(n));
  const step = Math.max(2, n < 3 * power ? power / 5 : power);
  return Math.max(step, Math.ceil(n / step) * step);
}
