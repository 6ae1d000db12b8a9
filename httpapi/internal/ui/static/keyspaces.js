// The list of key spaces.
import { $, arrange, render } from "./dom.js";
import { notePace, paceOf } from "./key-pace.js";
import { offerKeyspaces } from "./keys.js";
import { card } from "./keyspace-card.js";
import { usesTokens } from "./session.js";

let latest = [];
let drawn = new Map(); // by name: {text, el}

// withCounts adds the counts that a node of an earlier release does not send. A proxy may choose one during an upgrade.
export function withCounts(k) {
  if ("left" in k) return k;

  const issued = Math.max(0, k.used - k.buffered - k.returned - k.lost);
  const left = k.size - k.used + k.buffered;
  return { ...k, issued, issued_uncertain: issued, left, burned: 0, excluded: 0, blocked: 0, aliases: 0 };
}

// updateKeyspaces takes the cluster's latest event.
export function updateKeyspaces(keyspaces) {
  latest = keyspaces;
  notePace(keyspaces, redraw);
  redraw();
}

// There may be a thousand cards, so redraw draws none while they are hidden.
function redraw() {
  if (!$("keys").hidden) showKeyspaces();
}

// showKeyspaces draws the cards that have changed.
export function showKeyspaces() {
  offerKeyspaces(latest);
  const names = latest.map((k) => k.name);
  const before = drawn;
  drawn = new Map(latest.map((k) => [k.name, draw(k, before.get(k.name))]));
  for (const [name, { el }] of before) if (!drawn.has(name)) el.remove();
  if (names.join() === [...before.keys()].join()) return;
  arrange($("spaces"), names.map((name) => drawn.get(name).el));
}

// The forecast of an idle key space changes with each event, but rarely in a digit that the card shows.
const steady = (name, value) => (["rate", "exhausted_in_seconds"].includes(name) ? value?.toPrecision(3) : value);

function draw(k, old) {
  const pace = paceOf(k.name);
  const text = JSON.stringify([k, pace, usesTokens()], steady);
  if (!old) return { text, el: card(k, pace, false) };

  if (old.text !== text) render(old.el, [...card(k, pace, old.el.querySelector("details").open).childNodes]);
  return { text, el: old.el };
}
