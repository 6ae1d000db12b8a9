// Issuing codes. Only an admin can download them again, so the browser asks before it discards any that were not saved.
import { call } from "./api.js";
import { expiryField, revokeBatch, startField, timeOf } from "./code-batch.js";
import { groupField, groupSize, grouped, inGroups } from "./code-groups.js";
import { ask } from "./dialog.js";
import { $, h } from "./dom.js";
import { plural } from "./format.js";
import { field, wholeNumber } from "./forms.js";
import { action, batch, countField, reveal } from "./key-batch.js";
import { example } from "./keyspace-parts.js";
import { announce } from "./notify.js";
import { refresh } from "./router.js";
import { unsaved } from "./save.js";
import { usesTokens } from "./session.js";

export function issueCodes(space) {
  const amount = countField();
  const uses = field("Uses per code", { name: "uses", type: "number", min: 1, max: 1e9, value: 1, inputMode: "numeric" });
  const label = field("Label", { name: "label", autocomplete: "off", placeholder: "none" });
  const group = groupField();
  const start = startField();
  const expiry = expiryField();
  label.append(h("small", {}, "Tells your shop what the codes are worth, such as 10-percent."));
  group.append(h("small", {}, `4 prints codes like ${grouped(example(space).textContent, space, 4)}. Both spellings work.`));

  const who = usesTokens() ? "every user and token with more than read access" : "everybody who reaches the cluster";
  ask({
    title: `Issue codes of ${space.name}`,
    body: [h("div", { className: "row" }, amount, uses), label, h("div", { className: "row" }, start, expiry), group,
      !space.restricted && h("p", { className: "dim" }, `Not restricted: ${who} can issue these codes.`)],
    action: "Issue codes",
    async work() {
      const size = groupSize(group);
      const taken = await issue({
        keyspace: space.name,
        count: wholeNumber(amount.control),
        uses: wholeNumber(uses.control),
        label: label.control.value.trim() || undefined,
        not_before: timeOf(start) || undefined,
        expires_at: timeOf(expiry) || undefined,
      });
      return show(size ? inGroups(taken, space, size) : taken);
    },
  });
  amount.control.select();
}

async function issue(wanted) {
  // Codes that are on their way count as unsaved.
  const placeholder = unsaved("codes", h("li", { hidden: true }));
  $("issued").append(placeholder);

  const taken = await call("POST", "v1/keys", wanted).finally(() => placeholder.remove());
  announce(`${plural(taken.keys.length, "code")} issued`);
  refresh();
  return { label: wanted.label, ...taken };
}

function show(taken) {
  const { keyspace, take, keys, label } = taken;
  const reminder = unsaved("codes", h("p", { className: "warn" }, "Copy or download the codes before you leave the page. Later, only an admin can download them."));
  const revoke = action("trash", "Revoke", () => revokeBatch(keyspace, { id: take, label, codes: { issued: keys.length } }));
  const el = batch({ ...taken, file: `codes-${keyspace}-${take}.txt` }, revoke, () => reminder.remove());
  el.dataset.key = `${keyspace} ${take}`;
  el.append(reminder);
  return reveal($("issued"), el);
}
