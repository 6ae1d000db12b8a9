// Taking and returning keys. Each batch stays on the page until it is returned.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { $, button, h, icon, render } from "./dom.js";
import { clock, count, plural } from "./format.js";
import { onSubmit } from "./forms.js";
import { announce, toast } from "./notify.js";
import { copy, download } from "./save.js";

const mostShown = 1000; // keys of a batch
const controls = $("take").elements;
let awaited = ""; // a new key space that the cluster's events do not have yet

export function offerKeyspaces(names) {
  if (names.includes(awaited)) awaited = "";
  const chosen = controls.keyspace.value;
  const all = awaited ? [...names, awaited] : names;
  render(controls.keyspace, all.map((name) => h("option", { "data-key": name }, name)));
  const value = all.includes(chosen) ? chosen : "default";
  if (controls.keyspace.value !== value) controls.keyspace.value = value;
}

export function preselect(name) {
  awaited = name;
  offerKeyspaces(Array.from(controls.keyspace.options, (option) => option.value));
  controls.keyspace.value = name;
  controls.count.focus();
}

onSubmit($("take"), async (form) => {
  const keyspace = form.get("keyspace") ?? "default";
  const taken = await call("POST", "v1/keys", { count: Number(form.get("count")), keyspace });
  $("taken").prepend(batch(taken, keyspace));
  announce(`${plural(taken.keys.length, "key")} taken`);
});

function batch({ keys, receipt }, keyspace) {
  const text = `${keys.join("\n")}\n`;
  const amount = plural(keys.length, "key");
  const act = (symbol, label, onclick) => button({ className: "small", onclick }, icon(symbol), label);
  const el = h("li", {},
    h("p", { className: "bar-line" }, h("strong", {}, amount), h("span", { className: "dim" }, `from ${keyspace} at ${clock()}`),
      h("span", { className: "acts" },
        act("copy", "Copy keys", () => copy(text, amount)),
        act("download", "Download", () => download(`keys-${keyspace}.txt`, [text])),
        act("copy", "Copy receipt", () => copy(receipt, "the receipt")),
        act("back", "Return keys", () => giveBack({ keys, receipt }, el)))),
    h("div", { className: "keys", tabIndex: 0, role: "group", ariaLabel: "Keys taken" },
      h("pre", { style: `column-width: ${keys[0].length + 4}ch` }, keys.slice(0, mostShown).join("\n"))),
    keys.length > mostShown && h("p", { className: "dim" }, `These are the first ${count(mostShown)}. Copy or download the keys to get all of them.`));
  return el;
}

function giveBack(taken, el) {
  ask({
    title: `Return ${plural(taken.keys.length, "key")}?`,
    body: h("p", {}, "Returned keys can be issued again, so return them only if nobody uses them."),
    action: "Return keys",
    danger: true,
    async work() {
      const { returned } = await call("POST", "v1/keys/return", taken);
      el.remove();
      toast(`Returned ${plural(returned, "key")}`);
      return controls.count;
    },
  });
}
