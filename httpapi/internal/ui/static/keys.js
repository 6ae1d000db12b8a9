// Taking and returning keys. Each batch stays on the page until it is returned or revoked.
import { call } from "./api.js";
import { revokeTake } from "./code-lists.js";
import { ask } from "./dialog.js";
import { $, button, h, icon, render } from "./dom.js";
import { clock, count, plural } from "./format.js";
import { onSubmit } from "./forms.js";
import { announce, toast } from "./notify.js";
import { mistake } from "./problem.js";
import { copy, download } from "./save.js";
import { limitedTo } from "./session.js";

const mostShown = 1000; // keys of a batch
const controls = $("take").elements;
let spaces = [];
let awaited = null; // a new key space that the cluster's events do not have yet

export function offerKeyspaces(keyspaces) {
  if (keyspaces.some((k) => k.name === awaited?.name)) awaited = null;
  const chosen = controls.keyspace.value;
  spaces = awaited ? [...keyspaces, awaited] : keyspaces;
  const names = spaces.filter((k) => !k.redeemable || !limitedTo("domain")).map((k) => k.name);
  render(controls.keyspace, names.map((name) => h("option", { "data-key": name }, name)));
  const value = names.includes(chosen) ? chosen : names.find((name) => name === "default") ?? names[0];
  if (controls.keyspace.value !== value) controls.keyspace.value = value;
  offerTerms();
}

export function preselect(keyspace) {
  awaited = keyspace;
  offerKeyspaces(spaces);
  controls.keyspace.value = keyspace.name;
  offerTerms();
  controls.count.focus();
}

function offerTerms() {
  $("terms").hidden = $("terms").disabled = !spaces.find((k) => k.name === controls.keyspace.value)?.redeemable;
}

controls.keyspace.addEventListener("change", offerTerms);
document.addEventListener("kgs-self", () => { if (spaces.length) offerKeyspaces(spaces); });

onSubmit($("take"), async (form) => {
  const wanted = { count: Number(form.get("count")), keyspace: form.get("keyspace") ?? undefined };
  if (form.has("uses")) wanted.uses = Number(form.get("uses"));
  if (form.get("label")?.trim()) wanted.label = form.get("label").trim();
  if (form.get("expires_at")) wanted.expires_at = new Date(form.get("expires_at"));
  const taken = await call("POST", "v1/keys", wanted).catch((error) => {
    throw error.code === "invalid_times" ? mistake("expires_at", "choose a time in the future") : error;
  });
  $("taken").prepend(batch(taken));
  announce(`${plural(taken.keys.length, "key")} taken`);
});

function batch({ keyspace, keys, receipt, take }) {
  const text = `${keys.join("\n")}\n`;
  const amount = plural(keys.length, "key");
  const act = (symbol, label, onclick) => button({ className: "small", onclick }, icon(symbol), label);
  const remove = () => {
    el.remove();
    return controls.count;
  };
  const el = h("li", {},
    h("p", { className: "bar-line" }, h("strong", {}, amount), h("span", { className: "dim" }, `from ${keyspace} at ${clock()}`, take && `, take ${take}`),
      h("span", { className: "acts" },
        act("copy", "Copy keys", () => copy(text, amount)),
        act("download", "Download", () => download(`keys-${keyspace}.txt`, [text])),
        take ? act("trash", "Revoke", () => revokeTake(keyspace, take, keys.length, remove)) : [
          act("copy", "Copy receipt", () => copy(receipt, "the receipt")),
          act("back", "Return keys", () => giveBack({ keys, receipt }, remove))])),
    h("div", { className: "keys", tabIndex: 0, role: "group", ariaLabel: "Keys taken" },
      h("pre", { style: `column-width: ${keys[0].length + 4}ch` }, keys.slice(0, mostShown).join("\n"))),
    keys.length > mostShown && h("p", { className: "dim" }, `These are the first ${count(mostShown)}. Copy or download the keys to get all of them.`),
    take && h("p", { className: "dim" }, "Copy or download the codes before you leave the page. They are not shown again."));
  return el;
}

function giveBack(taken, done) {
  ask({
    title: `Return ${plural(taken.keys.length, "key")}?`,
    body: h("p", {}, "Returned keys can be issued again, so return them only if nobody uses them."),
    action: "Return keys",
    danger: true,
    async work() {
      const { returned } = await call("POST", "v1/keys/return", taken);
      toast(`Returned ${plural(returned, "key")}`);
      return done();
    },
  });
}
