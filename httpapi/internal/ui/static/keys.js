// Taking and returning ordinary keys. Each batch stays on the page until it is returned.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { $, h, offer } from "./dom.js";
import { plural } from "./format.js";
import { onSubmit } from "./forms.js";
import { action, batch } from "./key-batch.js";
import { createsKeyspaces } from "./keyspace-create.js";
import { announce, toast } from "./notify.js";
import { copy } from "./save.js";
import { mayTake } from "./session.js";

const controls = $("take").elements;
let latest = [];

const withNewest = createsKeyspaces($("new-space"), $("new-space-note"), ({ name }) => {
  offerKeyspaces(latest, name);
  controls.count.focus();
});

export function offerKeyspaces(keyspaces, chosen = controls.keyspace.value || "default") {
  latest = keyspaces;
  const names = withNewest(latest).filter((k) => !k.redeemable && mayTake(k)).map((k) => k.name);
  offer(controls.keyspace, names, chosen);
  $("taking").hidden = names.length === 0;
}

onSubmit($("take"), async (form) => {
  const taken = await call("POST", "v1/keys", { count: Number(form.get("count")), keyspace: form.get("keyspace") });
  const { keys, receipt } = taken;
  const el = batch(taken, [
    action("copy", "Copy receipt", () => copy(receipt, "the receipt")),
    action("back", "Return keys", () => giveBack({ keys, receipt }, el))]);
  $("taken").prepend(el);
  announce(`${plural(keys.length, "key")} taken`);
});

function giveBack(taken, el) {
  ask({
    title: `Return ${plural(taken.keys.length, "key")}?`,
    body: h("p", {}, "Returned keys can be issued again, so return them only if nobody uses them."),
    action: "Return keys",
    danger: true,
    async work() {
      const { returned } = await call("POST", "v1/keys/return", taken);
      toast(`Returned ${plural(returned, "key")}`);
      el.remove();
      return controls.count;
    },
  });
}
