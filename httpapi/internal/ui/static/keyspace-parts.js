// The parts of a key space that the list, the details and the dialogs show.
import { h } from "./dom.js";
import { brief, span, tint } from "./format.js";
import { warningsOf } from "./warnings.js";

const day = 86400; // seconds

export const emblem = (name) => h("span", { className: "emblem", style: tint(name), ariaHidden: "true", "data-letter": [...name][0] ?? "–" });

// example invents a key of this form. It depends only on the name, so that it does not change while the user looks.
export function example({ name, alphabet, length, prefix, check }) {
  let state = [...name].reduce((sum, c) => (sum * 31 + c.codePointAt(0)) % 65521, 7) + 1;
  const pick = (characters) => {
    state = (state * 48271) % 2147483647;
    return characters[state % characters.length];
  };

  const first = pick(alphabet.replace("0", "")); // some key spaces have no leading zero
  const rest = Array.from({ length: length - 1 + Boolean(check) }, () => pick(alphabet));
  return h("span", { className: "example", title: "An invented key of this form" }, prefix && h("b", {}, prefix), first, rest.join(""));
}

// isLong reports whether a form has too many strings for kgs to issue them all. Those with a leading zero count too.
export const isLong = ({ alphabet, length }) => alphabet.length ** length >= 2 ** 63;

const badgesOfWarnings = {
  KgsKeyspaceSuspended: ["bad", "Suspended"],
  KgsRedemptionsLost: ["bad", "Suspended"],
  KgsKeysNearlyExhausted: ["tight", "Runs out"],
  KgsKeysLow: ["tight", "Runs low"],
};

// trouble returns ["bad" or "tight", a few words] if a key space needs attention. With "bad", requests fail now.
export function trouble(k) {
  const names = warningsOf(k).map((w) => w.name);
  if (k.pause && !k.retired) return ["bad", "Paused"];
  if (k.retired || names.length === 0) return null;
  if (k.left === 0 && !k.grows) return ["bad", "Empty"];

  return badgesOfWarnings[Object.keys(badgesOfWarnings).find((name) => names.includes(name))] ?? ["tight", "Warning"];
}

// isAboutToGrow has the thresholds of the alert KgsKeysGetLonger, which is no warning because kgs needs nobody for it.
function isAboutToGrow(k) {
  if (!k.grows || k.retired) return false;
  return k.left < k.size / 10 || (forecast(k).isFigure && (k.exhausted_in_seconds ?? Infinity) < 30 * day);
}

export function stateBadge(k) {
  if (isAboutToGrow(k) && !trouble(k)) {
    return h("span", { className: "badge neutral", title: "New keys will soon be one character longer" }, "About to grow");
  }

  const [kind, text] = k.retired ? ["neutral", "Retired"] : trouble(k) ?? [];
  return text && h("span", { className: `badge ${kind}` }, text);
}

const atMost = (isBound) => isBound && h("small", {}, "at most ");

export const leftIsBound = (k) => k.blocked_words > 0 && k.left > 0;

export const issued = (k) => [atMost(k.issued_uncertain > 0), brief(k.issued)];

export const left = (k) => [atMost(leftIsBound(k)), brief(k.left)];

export const rounded = (n) => brief(Number(n.toPrecision(2)));

// observed returns the seconds of use that the forecast is based on. It is too large once they exceed a week.
const observed = (k) => (k.issued - (k.issued_uncertain ?? 0) + k.lost + k.blocked + k.aliases) / k.rate;

// forecast says how long the keys last, and why. isFigure is false if the text only says why there is no figure.
export function forecast(k) {
  const none = (text, reason) => ({ text, reason, isFigure: false });
  if (k.retired) return none("–", "it is retired, and issues no keys");
  if (k.left === 0) return none("no keys left", k.grows ? "the next keys are longer" : "it cannot issue a key now");
  if (!(k.rate > 0)) return none("no recent use", "no key was used for a week");

  // A few keys in the first minute would predict an early end.
  if (observed(k) < day) return none("too early to say", "a forecast needs a day of use");

  const daily = rounded(k.rate * day);
  const rate = `at ${daily} ${daily === "1" ? "key" : "keys"} a day`;
  if (k.exhausted_in_seconds === null) return { text: "over 100 years", reason: rate, isFigure: true };
  return { text: span(k.exhausted_in_seconds), reason: k.grows ? `${rate}, then keys get longer` : rate, isFigure: true };
}
