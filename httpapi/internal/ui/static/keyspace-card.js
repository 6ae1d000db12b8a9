// The card of a key space: how many keys were issued, how many are left and for how long, and where the others went.
import { h } from "./dom.js";
import { about, count, percent, plural, span, when } from "./format.js";
import { usesTokens } from "./session.js";

// These fields of a key space add up to its size.
const parts = {
  issued: "received by callers and links",
  left: "can still be issued",
  returned: "given back, and waiting to be issued again",
  lost: "may have been in the memory of a leader that crashed",
  burned: "skipped by a restore, a recovery or a floor",
  excluded: "excluded by an admin",
  blocked: "skipped for a blocked word",
  aliases: "claimed by links as aliases",
};

const day = 86400; // seconds

// observed returns the seconds of use that the forecast is based on. It is too large once they exceed a week.
const observed = (k) => (k.issued - (k.issued_uncertain ?? 0) + k.lost + k.blocked + k.aliases) / k.rate;

// An early forecast is no reason for a warning: a few keys in the first seconds would be enough for one.
const isEarly = (k) => observed(k) < day;

const isLow = (k) => k.left <= k.size / 4;
const endsSoon = (k) => (k.exhausted_in_seconds ?? Infinity) < 30 * day && !isEarly(k);

// supply returns "good", "tight" or "bad".
export function supply(k) {
  if (k.grows) return "good";
  if (k.left === 0 || (isLow(k) && endsSoon(k))) return "bad";
  return isLow(k) || endsSoon(k) ? "tight" : "good";
}

export const shape = (k) => [
  `${k.length} characters from an alphabet of ${k.alphabet.length}`,
  k.prefix && `prefix ${k.prefix}`,
  k.check && "with a check character",
  k.case_insensitive && "ignoring case",
  k.redeemable && "redeemable",
  k.standalone && "standalone",
  k.restricted && (usesTokens() ? "restricted" : "restricted (no effect without tokens)"),
].filter(Boolean).join(", ");

// card returns the card of a key space that issues pace keys per second. open says whether its details are unfolded.
export function card(k, pace, open) {
  const state = supply(k);

  return h("article", { className: "panel space", "data-key": k.name, ariaLabel: `Key space ${k.name}` },
    h("header", {}, h("h2", {}, k.name), h("p", { className: "dim", title: k.alphabet }, shape(k))),
    state !== "good" && h("p", { className: `shortage ${state}`, "data-key": "shortage" }, shortage(k)),
    h("dl", { className: "answers" }, issued(k, pace), left(k), forecast(k)),
    meter(k),
    remarks(k).map((text) => h("p", { className: "dim remark" }, text)),
    h("details", { open }, h("summary", {}, sum(k)), ledger(k)));
}

function shortage(k) {
  if (k.left === 0 && k.returned > 0) return "This key space is empty until its returned keys can be issued again.";
  if (k.left === 0) return "This key space is empty: it issues no more keys.";
  if (!endsSoon(k)) return "No more than a quarter of the keys is left.";
  if (!isLow(k)) return "At this rate the keys run out within 30 days.";
  return "No more than a quarter of the keys is left, and at this rate they run out within 30 days.";
}

const answer = (name, title, value, help) => h("div", { "data-key": name },
  h("dt", { className: `of-${name}` }, title),
  h("dd", { className: "figure" }, value),
  h("dd", { className: "dim" }, help));

const atMost = (isBound) => isBound && h("small", {}, "at most ");

const brief = (n) => (n < 1e9 ? count(n) : about(n));

// exact has all digits, unless JavaScript has rounded the number.
const exact = (n) => (Number.isSafeInteger(n) ? count(n) : `about ${about(n)}`);

const leftIsBound = (k) => k.blocked_words > 0 && k.left > 0;

function issued(k, pace) {
  const now = pace > 0 && `, now ${rounded(pace)} per second`;
  return answer("issued", "Issued", [atMost(k.issued_uncertain > 0), brief(k.issued)], [percent(k.issued, k.size), now]);
}

function left(k) {
  return answer("left", "Left", [atMost(leftIsBound(k)), brief(k.left)], `${share(k.left, k.size)} of ${about(k.size)}`);
}

// share does not round up to 100 %, which would deny the keys that are gone.
const share = (part, all) => (part < all && part > 0.999 * all ? "over 99.9 %" : percent(part, all));

function forecast(k) {
  const lasts = (value, help) => answer("lasts", "Time left", value, help);
  if (k.left === 0) return lasts("none", k.grows ? "the next keys are longer" : "the key space is empty");
  if (!(k.rate > 0)) return lasts("no end in sight", "no recent use");

  const seconds = k.exhausted_in_seconds;
  const rate = isEarly(k) ? `a guess from only ${span(observed(k))} of use` : `at ${rounded(k.rate * day)} keys a day`;
  if (seconds === null) return lasts("over 100 years", rate);
  return lasts(span(seconds), k.grows ? `${rate}, then keys get longer` : rate);
}

const rounded = (n) => brief(Number(n.toPrecision(2)));

function meter(k) {
  const others = k.size - k.issued - k.left;
  const bar = (name, n) => n > 0 && h("i", { className: name, "data-key": name, style: `width: ${(100 * n) / k.size}%` });
  return h("div", { className: "meter", ariaHidden: "true" }, bar("issued", k.issued), bar("others", others));
}

function remarks({ codes, ...k }) {
  return [
    k.last_back_at && comeback(k),
    k.issued_uncertain > 0 && `Issued is an upper bound: ${plural(k.issued_uncertain, "key")} had been used before the cluster `
      + "began to count, and may include burned keys, blocked keys and aliases.",
    leftIsBound(k) && "Left is an upper bound: kgs finds the keys with blocked words only when it reaches them.",
    k.growth_blocked && `It is set to grow, but cannot: ${obstacle(k.growth_blocked)}.`,
    codes && `Codes: ${count(codes.redeemed)} without a use left, ${count(codes.revoked)} revoked, ${plural(codes.redemptions, "redemption")}.`,
  ].filter(Boolean);
}

function comeback({ returned, first_back_at: first, last_back_at: last }) {
  const keys = `${plural(returned, "returned key")} can be issued again`;
  return first === last ? [`${keys} from `, when(last), "."] : [`${keys}: the first from `, when(first), ", all from ", when(last), "."];
}

const obstacle = (reason) => reason.replace(/.*could be one of "([^"]+)".*/, "a longer key could also be a key of $1");

// sum shows in one line how the keys add up.
function sum(k) {
  const term = (text) => [h("span", {}, text), " "];
  const terms = Object.keys(parts)
    .filter((name) => k[name] > 0 || name === "issued" || name === "left")
    .map((name, i) => term(`${i > 0 ? "+ " : ""}${exact(k[name])} ${name === "aliases" && k.aliases === 1 ? "alias" : name}`));
  return [terms, term(`= ${exact(k.size)} keys`)];
}

function ledger(k) {
  const row = (name, help, value, className) => h("tr", { "data-key": name, className },
    h("th", { scope: "row" }, name, " ", h("small", {}, help)),
    h("td", {}, value));
  const buffered = row("buffered", "the part of left that is ready in the leader's memory", `(${exact(k.buffered)})`, "within");

  return h("table", { className: "ledger", ariaLabel: `Keys of ${k.name}` },
    h("tbody", {}, Object.entries(parts).map(([name, help]) => [row(name, help, exact(k[name])), name === "left" && buffered])),
    h("tfoot", {}, row("size", "all keys of this key space", exact(k.size))));
}
