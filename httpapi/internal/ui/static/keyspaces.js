// How full the key spaces are.
import { $, arrange, h, render } from "./dom.js";
import { about, count, percent, span } from "./format.js";
import { offerKeyspaces } from "./keys.js";

const figures = {
  size: "keys in this key space",
  generated: "issued or ready to be issued",
  unused: "ready to be issued",
  used: "issued, buffered, lost, taken by an alias, or burned",
  buffered: "used, but still in the leader's memory and not issued",
  lost: "used keys lost when a leader crashed",
  rate: "issued per second",
};

const codeFigures = {
  issued: "codes",
  redeemed: "codes without a use left",
  redemptions: "without those that were undone",
  revoked: "codes",
};

const soon = 30 * 86400; // seconds

// The forecast uses the rate of the last seconds, which one large request raises for up to a minute and a half.
const lasting = 120_000; // ms
const hurried = new Map(); // by name: since when a key space has been forecast to run out soon

// runsOut must see each update of a key space.
export function runsOut(k) {
  if (!k.grows && (k.exhausted_in_seconds ?? Infinity) < soon) {
    if (!hurried.has(k.name)) hurried.set(k.name, performance.now());
    return k.used > 0.9 * k.size || performance.now() - hurried.get(k.name) >= lasting;
  }
  hurried.delete(k.name);
  return !k.grows && k.used >= k.size;
}

let latest = [];
let drawn = new Map(); // by name: {text, el}

// updateKeyspaces takes the cluster's latest event. There may be a thousand cards, so it draws none while they are hidden.
export function updateKeyspaces(keyspaces) {
  latest = keyspaces;
  keyspaces.forEach(runsOut);
  if (!$("keys").hidden) showKeyspaces();
}

// showKeyspaces draws the cards that have changed.
export function showKeyspaces() {
  offerKeyspaces(latest);
  const names = latest.map((k) => k.name);
  const before = drawn;
  drawn = new Map(latest.map((k) => {
    const text = JSON.stringify([k, runsOut(k)]);
    const old = before.get(k.name);
    if (old && old.text !== text) render(old.el, [...card(k).childNodes]);
    return [k.name, { text, el: old?.el ?? card(k) }];
  }));
  for (const [name, { el }] of before) if (!drawn.has(name)) el.remove();
  if (names.join() === [...before.keys()].join()) return;
  arrange($("spaces"), names.map((name) => drawn.get(name).el));
}

function card(k) {
  const share = (name) => k[name] > 0 && h("i", { className: name, style: `width: ${(100 * k[name]) / k.size}%` });
  const { size, unused } = figures;
  const [shown, values] = k.codes ? [{ ...codeFigures, size, unused, used: "issued or burned" }, { ...k, ...k.codes }] : [figures, k]; // codes are never buffered
  return h("article", { className: "panel space", "data-key": k.name, ariaLabel: `Key space ${k.name}` },
    h("header", {}, h("h2", {}, k.name), h("p", { className: "dim", title: k.alphabet }, shape(k))),
    h("div", { className: "meter", ariaHidden: "true" }, share("used"), share("unused")),
    h("p", { className: "forecast", "data-state": runsOut(k) ? "bad" : k.used > 0.9 * k.size ? "tight" : "good" }, forecast(k)),
    h("dl", { className: "figures" }, Object.entries(shown).map(([name, help]) => h("div", {},
      h("dt", { className: `of-${name}` }, name, h("small", {}, help)),
      h("dd", { className: name === "lost" && k.lost > 0 && "warn" }, figure(values[name]))))));
}

export const shape = (k) => [
  `${k.length} characters from an alphabet of ${k.alphabet.length}`,
  k.prefix && `prefix ${k.prefix}`, k.check && "with a check character", k.case_insensitive && "ignoring case", k.redeemable && "redeemable", k.restricted && "restricted",
].filter(Boolean).join(", ");

function forecast(k) {
  const seconds = k.exhausted_in_seconds;
  const left = seconds === null ? "not running out" : `${k.grows ? "longer keys" : "exhausted"} in ${span(seconds)} at this rate`;
  return `${percent(k.used, k.size)} of ${about(k.size)} used, ${left}`;
}

function figure(n) {
  if (n >= 1e12) return about(n); // longer numbers do not fit
  return count(n < 10 ? Number(n.toFixed(1)) : Math.round(n));
}
