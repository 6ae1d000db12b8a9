// What the page knows about the key spaces. The cluster's events have those in use, and a request gets the retired ones.
import { get } from "./api.js";

const byName = new Intl.Collator("en", { numeric: true });

let known = null; // a map by name
let reading = false;

// allKeyspaces returns them in the order of their names, or null before the first event.
export const allKeyspaces = () => known && [...known.values()].sort((a, b) => byName.compare(a.name, b.name));

// onKeyspaces calls draw whenever a key space or a warning may have changed, until the signal aborts.
export function onKeyspaces(draw, signal) {
  for (const name of ["kgs-keyspaces", "kgs-warnings"]) document.addEventListener(name, draw, { signal });
}

// updateKeyspaces takes the cluster's latest event. A key space that it lacks has probably been retired.
export function updateKeyspaces(keyspaces) {
  const names = new Set(keyspaces.map((k) => k.name));
  const isUnsure = !known || [...known.values()].some((k) => !k.retired && !names.has(k.name));

  remember(...keyspaces);
  if (isUnsure) readAll();
}

// remember takes key spaces from a response, which can be a second ahead of the events.
export function remember(...keyspaces) {
  known ??= new Map();
  for (const k of keyspaces) known.set(k.name, withCounts(k));
  document.dispatchEvent(new Event("kgs-keyspaces"));
}

// No event says that a retired key space has lost redemptions, or that an admin has accepted that. A warning does.
document.addEventListener("kgs-warnings", () => {
  if (allKeyspaces()?.some((k) => k.retired)) readAll();
});

async function readAll() {
  if (reading) return;

  reading = true;
  try {
    const { keyspaces } = await get("v1/keyspaces?all=true&consistency=local", { background: true });
    known = null;
    remember(...keyspaces);
  } catch {
    // An older node has no retired key spaces, and the banner reports a node that does not answer.
  } finally {
    reading = false;
  }
}

// withCounts adds the counts that a node of an earlier release does not send. A proxy may choose one during an upgrade.
export function withCounts(k) {
  if ("left" in k) return k;

  const issued = Math.max(0, k.used - k.buffered - k.returned - k.lost);
  const left = k.size - k.used + k.buffered;
  return { ...k, issued, issued_uncertain: issued, left, burned: 0, excluded: 0, blocked: 0, aliases: 0 };
}
