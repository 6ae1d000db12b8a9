// Changing a whole batch of codes: its start, its expiry, and revoking it.
import { call, detailed, perhapsRetried } from "./api.js";
import { recheck } from "./codes.js";
import { ask } from "./dialog.js";
import { $, h } from "./dom.js";
import { count, plural, when } from "./format.js";
import { field } from "./forms.js";
import { toast } from "./notify.js";
import { labels, mistake } from "./problem.js";
import { refresh } from "./router.js";

// timeField shows a time of the API in the user's time zone.
function timeField(name, time, help) {
  const at = time && new Date(time);
  const value = at ? new Date(at - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 16) : "";
  return field(labels[name], { name, type: "datetime-local", max: "9998-12-31T23:59", value }, `In your time zone. ${help}`);
}

export const startField = (time) => timeField("not_before", time, "Empty: now.");

export const expiryField = (time) => timeField("expires_at", time, "Empty: never.");

// timeOf returns the time for the API, or "" for none. A date without a time has no value either, but is a mistake.
export function timeOf({ control }) {
  if (!control.validity.valid) throw mistake(control.name, "enter a date and a time, or leave both empty");
  return control.value && new Date(control.value).toISOString();
}

export const isScheduled = (take) => Date.parse(take.not_before) > Date.now();

// changeTime sends the time of one field. advice is for a time with which the codes would never be valid.
async function changeTime(keyspace, id, timeInput, advice) {
  const { name } = timeInput.control;
  const changed = await call("PATCH", `v1/keyspaces/${keyspace}/takes/${id}`, { [name]: timeOf(timeInput) }).catch((error) => {
    throw error.code === "invalid_times" ? mistake(name, advice) : error;
  });

  const from = isScheduled(changed) && `from ${when(changed.not_before).textContent}`;
  const until = changed.expires_at && `until ${when(changed.expires_at).textContent}`;
  toast(`${plural(changed.codes, "code")} valid ${[from, until].filter(Boolean).join(" ") || "for ever"}`);
  refresh();
  await recheck();
}

// scheduleBatch moves a start that is in the future, or pauses a batch that has started.
export function scheduleBatch(keyspace, take) {
  const isPause = !isScheduled(take);
  const start = isPause ? timeField("not_before", "", "The pause ends then.") : startField(take.not_before);

  ask({
    title: `${isPause ? "Pause" : "Change the start of"} ${plural(take.codes.issued, "code")}`,
    body: [start, h("p", {}, `Until then, no code of batch ${take.id} can be redeemed. Earlier redemptions stay, and can be undone.`)],
    action: "Save",
    async work() {
      if (isPause && !isScheduled({ not_before: timeOf(start) })) throw mistake("not_before", "choose a time in the future");
      await changeTime(keyspace, take.id, start, "choose a time before the expiry, or extend the batch first");
    },
  });
}

export function extendBatch(keyspace, take) {
  const expiry = expiryField(take.expires_at);
  const earliest = isScheduled(take) ? `after the start, ${when(take.not_before).textContent}` : "in the future";

  ask({
    title: `Change the expiry of ${plural(take.codes.issued, "code")}`,
    body: [expiry, h("p", {}, `This applies to all of batch ${take.id}. Expired codes become valid again, unless they are redeemed or revoked.`)],
    action: "Save",
    work: () => changeTime(keyspace, take.id, expiry, `choose a time ${earliest}`),
  });
}

// A code can be both redeemed and revoked. Codes that were just issued have no such counts.
function unspent({ issued, redeemed, revoked }) {
  if (redeemed === undefined) return "";
  return ` · ${redeemed && revoked ? "up to " : ""}${count(issued - Math.max(redeemed, revoked))} unspent`;
}

// The ids of two batches differ in a few digits, so the question shows the label too.
export function revokeBatch(keyspace, { id: take, label, codes }, done) {
  ask({
    title: `Revoke the ${plural(codes.issued, "code")} of batch ${take}?`,
    body: [
      h("p", {}, label ? ["Label: ", h("strong", {}, h("bdi", {}, label))] : "No label", unspent(codes)),
      h("p", {}, "They can never be redeemed again. Their redemptions stay. An admin can pause the batch instead, which can be undone."),
    ],
    action: "Revoke",
    danger: true,
    async work() {
      const { answer, wasDone } = await call("POST", "v1/codes/revoke", { keyspace, take }, { format: detailed });
      toast(wasDone ? `Batch ${take} was already revoked. ${perhapsRetried}` : `Revoked ${plural(answer.revoked, "code")}`);
      done?.();
      refresh();
      await recheck();
      return $("vouchers-title");
    },
  });
}
