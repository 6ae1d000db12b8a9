// Changing a whole batch of codes: its expiry, and revoking it.
import { call } from "./api.js";
import { recheck } from "./codes.js";
import { ask } from "./dialog.js";
import { $, h } from "./dom.js";
import { plural, when } from "./format.js";
import { field } from "./forms.js";
import { toast } from "./notify.js";
import { mistake } from "./problem.js";
import { refresh } from "./router.js";

// expiryField shows a time of the API in the user's time zone.
export function expiryField(time) {
  const at = time && new Date(time);
  const value = at ? new Date(at - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 16) : "";
  const el = field("Expires", { name: "expires_at", type: "datetime-local", max: "9998-12-31T23:59", value });
  el.append(h("small", {}, "In your time zone. Empty: never."));
  return el;
}

// expiryOf returns the time for the API, or "" for never. A date without a time has no value either, but is a mistake.
export function expiryOf({ control }) {
  if (!control.validity.valid) throw mistake("expires_at", "enter a date and a time, or leave both empty");
  return control.value && new Date(control.value).toISOString();
}

// inFuture rewords the refusal of an expiry, whose usual text is about links.
export function inFuture(error) {
  throw error.code === "invalid_times" ? mistake("expires_at", "choose a time in the future") : error;
}

export function extendBatch(keyspace, { id, codes, expires_at: expiresAt }) {
  const expiry = expiryField(expiresAt);
  const amount = plural(codes.issued, "code");

  ask({
    title: `Change the expiry of ${amount}`,
    body: [expiry, h("p", {}, `This applies to all of batch ${id}. Expired codes become valid again, unless they are redeemed or revoked.`)],
    action: "Save",
    async work() {
      const changed = await call("PATCH", `v1/keyspaces/${keyspace}/takes/${id}`, { expires_at: expiryOf(expiry) }).catch(inFuture);
      toast(`${amount} valid ${changed.expires_at ? `until ${when(changed.expires_at).textContent}` : "for ever"}`);
      refresh();
      await recheck();
    },
  });
}

export function revokeBatch(keyspace, take, issued) {
  ask({
    title: `Revoke the ${plural(issued, "code")} of batch ${take}?`,
    body: h("p", {}, "They can never be redeemed again. Their redemptions stay."),
    action: "Revoke",
    danger: true,
    async work() {
      const { revoked } = await call("POST", "v1/codes/revoke", { keyspace, take });
      toast(`Revoked ${plural(revoked, "code")}`);

      // Nobody needs to save these codes any more.
      [...$("issued").children].find((el) => el.dataset.key === `${keyspace} ${take}`)?.remove();
      refresh();
      await recheck();
      return $("vouchers-title");
    },
  });
}
