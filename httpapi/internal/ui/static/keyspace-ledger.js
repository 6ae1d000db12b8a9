// Where the keys of a key space are: the counts that add up to its size.
import { h } from "./dom.js";
import { about, count, plural, when } from "./format.js";
import { isLong, leftIsBound } from "./keyspace-parts.js";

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

// exact has all digits, unless JavaScript has rounded the number.
const exact = (n) => (Number.isSafeInteger(n) ? count(n) : `about ${about(n)}`);

export const ledger = (k) => [meter(k), table(k), remarks(k).map((text) => h("p", { className: "dim" }, text))];

function meter(k) {
  const others = k.size - k.issued - k.left;
  const bar = (name, n) => n > 0 && h("i", { className: name, "data-key": name, style: `width: ${(100 * n) / k.size}%` });
  return h("div", { className: "meter", ariaHidden: "true" }, bar("issued", k.issued), bar("others", others));
}

// table leaves out the rare counts while they are 0.
function table(k) {
  const row = (name, help, n) => h("tr", { "data-key": name },
    h("th", { scope: "row" }, h("span", {}, name), " ", h("small", {}, help)),
    h("td", {}, exact(n)));
  const shown = Object.entries(parts).filter(([name]) => k[name] > 0 || name === "issued" || name === "left");

  return h("table", { className: "ledger", ariaLabel: `Keys of ${k.name}` },
    h("tbody", {}, shown.map(([name, help]) => row(name, help, k[name]))),
    h("tfoot", {}, row("size", "", k.size)));
}

const remarks = (k) => [
  k.returned > 0 && k.first_back_at && comeback(k),
  k.issued_uncertain > 0 && `Issued is an upper bound: ${plural(k.issued_uncertain, "key")} had been used before the cluster `
    + "began to count, and may include burned keys, blocked keys and aliases.",
  leftIsBound(k) && "Left is an upper bound: kgs finds the keys with blocked words only when it reaches them.",
  isLong(k) && "This form has far more strings than kgs issues. Somebody who guesses a key has to choose from all of them.",
].filter(Boolean);

function comeback({ first_back_at: first, last_back_at: last }) {
  if (Date.parse(last) <= Date.now()) return "The returned keys have waited long enough, and kgs issues them when it needs them.";

  const [from, to] = [when(first), when(last)];
  return from.textContent === to.textContent ? ["The returned keys come back on ", from, "."] : ["The returned keys come back between ", from, " and ", to, "."];
}
