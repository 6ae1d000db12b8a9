// Taking and returning ordinary keys. Each batch stays on the page until it is returned or closed.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { $, h } from "./dom.js";
import { plural } from "./format.js";
import { wholeNumber } from "./forms.js";
import { action, batch, countField, reveal } from "./key-batch.js";
import { allKeyspaces } from "./keyspaces.js";
import { announce, toast } from "./notify.js";
import { copy } from "./save.js";
import { mayTake } from "./session.js";

let lastChosen = "default";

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
      return show(taken);
    },
  });
  amount.control.select();
}

function show(taken) {
  const { keys, receipt } = taken;
  const el = batch(taken, [
    action("copy", "Copy receipt", () => copy(receipt, "the receipt")),
    action("back", "Return keys", () => giveBack({ keys, receipt }, el))]);
  el.dataset.keyspace = taken.keyspace;
  return reveal($("taken"), el);
}

function giveBack(taken, el) {
  ask({
    title: `Return ${plural(taken.keys.length, "key")}?`,
    body: h("p", {}, "Returned keys can be issued again, so return them only if nobody uses them."),
    action: "Return keys",
    danger: true,
    async work() {
      const { returned } = await call("POST", "v1/keys/return", taken);
      toast(`Returned ${plural(returned, "key")}`);

      const heading = el.closest("section").querySelector("h1");
      el.remove();
      return heading;
    },
  });
}
