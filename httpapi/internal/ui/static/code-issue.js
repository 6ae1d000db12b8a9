// Issuing codes. They are shown only once, so the browser asks before it discards any that were not saved.
import { call } from "./api.js";
import { revokeTake } from "./code-lists.js";
import { $, h } from "./dom.js";
import { plural } from "./format.js";
import { onSubmit } from "./forms.js";
import { action, batch } from "./key-batch.js";
import { announce } from "./notify.js";
import { mistake } from "./problem.js";
import { hasUnsaved } from "./save.js";

window.onbeforeunload = (event) => {
  if (hasUnsaved()) event.preventDefault();
};

onSubmit($("issue"), async (form) => {
  const wanted = { count: Number(form.get("count")), keyspace: $("code-space").value, uses: Number(form.get("uses")) };
  if (form.get("label").trim()) wanted.label = form.get("label").trim();
  if (form.get("expires_at")) wanted.expires_at = new Date(form.get("expires_at"));
  $("issue").classList.add("unsaved");
  try {
    const taken = await call("POST", "v1/keys", wanted);
    show({ expires_at: wanted.expires_at?.toISOString(), ...taken }); // older nodes do not report the expiry
  } catch (error) {
    throw error.code === "invalid_times" ? mistake("expires_at", "choose a time in the future") : error;
  } finally {
    $("issue").classList.remove("unsaved");
  }
});

function show(taken) {
  const { keyspace, take, keys } = taken;
  const reminder = h("p", { className: "warn unsaved" }, "Copy or download the codes before you leave the page. They are not shown again.");
  const el = batch(taken, action("trash", "Revoke", () => revokeTake(keyspace, take, keys.length, $("issue").elements.count)), () => reminder.remove());
  el.dataset.key = `${keyspace} ${take}`;
  el.append(reminder);
  $("issued").prepend(el);
  announce(`${plural(keys.length, "code")} issued`);
}

// dropTake removes the codes of a revoked take from the page.
export function dropTake(keyspace, take) {
  [...$("issued").children].find((el) => el.dataset.key === `${keyspace} ${take}`)?.remove();
}
