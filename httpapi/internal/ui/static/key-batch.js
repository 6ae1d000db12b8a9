// The keys or codes of one take, with buttons to copy and download them.
import { button, h, icon } from "./dom.js";
import { clock, count, plural, when } from "./format.js";
import { copy, download, notCopied } from "./save.js";

const mostShown = 1000;

export const action = (symbol, label, onclick) => button({ className: "small", onclick }, icon(symbol), label);

// batch returns an item for a list. It calls saved when the user has copied or downloaded the keys.
export function batch({ keyspace, keys, take, warning, expires_at: expiresAt }, actions, saved = () => {}) {
  const text = `${keys.join("\n")}\n`;
  const noun = take ? "code" : "key";
  const amount = plural(keys.length, noun);
  return h("li", {},
    h("p", { className: "bar-line" }, h("strong", {}, amount), h("span", { className: "dim" }, `from ${keyspace} at ${clock()}`, take && `, take ${take}`),
      h("span", { className: "acts" },
        action("copy", `Copy ${noun}s`, async () => { if (await copy(text, amount) !== notCopied) saved(); }),
        action("download", "Download", () => { download(`keys-${keyspace}.txt`, [text]); saved(); }),
        actions)),
    expiresAt && h("p", { className: "expiry" }, "Valid until ", h("strong", {}, when(expiresAt)), " in your time zone."),
    warning && h("p", { className: "notice", role: "alert" }, `Warning: ${warning}`),
    h("div", { className: "keys", tabIndex: 0, role: "group", ariaLabel: amount },
      h("pre", { style: `column-width: ${keys[0].length + 4}ch` }, keys.slice(0, mostShown).join("\n"))),
    keys.length > mostShown && h("p", { className: "dim" }, `These are the first ${count(mostShown)}. Copy or download the ${noun}s to get all of them.`));
}
