// Taking and returning ordinary keys. Each batch stays on the page until it is returned or closed.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { $, h } from "./dom.js";
import { plural } from "./format.js";
import { wholeNumber } from "./forms.js";
import { action, batch, countField, reveal } from "./key-batch.js";
import { returnKeys } from "./key-return.js";
import { allKeyspaces } from "./keyspaces.js";
import { announce } from "./notify.js";
import { copy, download, notCopied, unsaved } from "./save.js";
import { mayTake } from "./session.js";

let lastChosen = "default";
const takenOf = new WeakMap(); // by the element of a batch

export const offersKeys = (k) => !k.redeemable && !k.retired && mayTake(k);

// showTakenIn moves the batches to the open view. With a name, it shows only those of that key space.
export function showTakenIn(parent, name) {
  if ($("taken").parentNode !== parent) parent.append($("taken"));
  for (const el of $("taken").children) el.hidden = Boolean(name) && el.dataset.keyspace !== name;
}

// takeKeys lets the user choose the key space, unless it gets a name.
export function takeKeys(name) {
  const names = name ? [name] : allKeyspaces().filter(offersKeys).map((k) => k.name);
  const select = h("select", { name: "keyspace" }, names.map((n) => h("option", { selected: n === lastChosen }, n)));
  const amount = countField();

  ask({
    title: names.length === 1 ? `Take keys of ${names[0]}` : "Take keys",
    body: h("div", { className: "row" }, amount, names.length > 1 && h("label", { className: "field" }, "Key space", select)),
    action: "Take keys",
    async work() {
      const taken = await call("POST", "v1/keys", { count: wholeNumber(amount.control), keyspace: select.value });
      lastChosen = select.value;
      announce(`${plural(taken.keys.length, "key")} taken`);
      return reveal($("taken"), panel({ ...taken, at: new Date(), missing: new Set(["the keys", "the receipt"]) }));
    },
  });
  amount.control.select();
}

// panel shows the keys of a request. missing has what the user has not copied or downloaded yet.
function panel(taken) {
  const { keyspace, receipt, at, missing } = taken;
  const reminder = unsaved("keys", h("p", { className: "warn" }));

  function remind() {
    const why = missing.has("the receipt") ? " You need the receipt to return keys." : "";
    reminder.textContent = `Copy or download ${[...missing].join(" and ")} before you leave the page.${why}`;
    if (missing.size === 0) reminder.remove();
  }
  function saved(what) {
    missing.delete(what);
    remind();
  }
  async function copyReceipt() {
    if (await copy(receipt, "the receipt") !== notCopied) saved("the receipt");
  }
  function downloadReceipt() {
    download(`receipt-${name}.txt`, [`${receipt}\n`]);
    saved("the receipt");
  }

  // The receipt has a file of its own, because the keys may go to a printer. The name shows which files belong together.
  const name = `${keyspace}-${at.toISOString().replace(/[-:]|\.\d+/g, "")}`;
  const el = batch({ ...taken, file: `keys-${name}.txt` }, [
    action("copy", "Copy receipt", copyReceipt),
    action("download", "Download receipt", downloadReceipt),
    action("back", "Return keys", () => giveBack(taken)),
  ], () => saved("the keys"));

  el.dataset.keyspace = keyspace;
  el.append(reminder);
  remind();
  takenOf.set(el, taken);
  return el;
}

// giveBack returns keys of a batch on the page. Without one, it also asks for the receipt.
export const giveBack = (taken) => returnKeys(taken, dropReturned);

// dropReturned removes keys from their batch, so that no later download has them. It returns the element to focus.
function dropReturned({ keys, receipt }) {
  const el = [...$("taken").children].find((child) => takenOf.get(child).receipt === receipt);
  if (!el) return null;

  const taken = takenOf.get(el);
  const ignoresCase = allKeyspaces().find((k) => k.name === taken.keyspace)?.case_insensitive;
  const plain = (key) => (ignoresCase ? key.toLowerCase() : key);
  const returned = new Set(keys.map(plain));
  const left = taken.keys.filter((key) => !returned.has(plain(key)));

  const heading = el.closest("section").querySelector("h1");
  el.replaceWith(...(left.length > 0 ? [panel({ ...taken, keys: left })] : []));
  return heading;
}
