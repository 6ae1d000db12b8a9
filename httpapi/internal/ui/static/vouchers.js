// The Vouchers view: the key space that its steps apply to, and the warning about lost redemptions.
import { call } from "./api.js";
import { dropTake } from "./code-issue.js";
import { showCodeLists } from "./code-lists.js";
import { checkCodesOf, recheck } from "./codes.js";
import { ask } from "./dialog.js";
import { $, button, h, offer, put, render } from "./dom.js";
import { disclosure } from "./forms.js";
import { shape } from "./keyspace-card.js";
import { createsKeyspaces } from "./keyspace-create.js";
import { toast } from "./notify.js";
import { checkoutSpace, may, mayTake, mayUse, usesTokens } from "./session.js";

const chooser = $("code-space");
const revealForm = disclosure($("show-new-codes"));
let latest = null; // all key spaces
let listed = ""; // the key space and its counts when the lists were read

const withNewest = createsKeyspaces($("new-codes"), $("new-codes-note"), ({ name }) => {
  revealForm(false);
  draw(name);
  $("issue").elements.count.focus();
});

// updateVouchers takes the cluster's latest event. It reads the lists only if a count has changed.
export function updateVouchers(keyspaces) {
  latest = keyspaces;
  if (!$("vouchers").hidden) draw();
}

export function showVouchers() {
  listed = "";
  if (latest || checkoutSpace()) draw();
}

chooser.addEventListener("change", () => draw());

function draw(chosen = chooser.value) {
  const checkout = checkoutSpace();
  const all = checkout ? [checkout] : withNewest(latest ?? []).filter((k) => k.redeemable);
  const usable = all.filter(mayUse);
  render($("lost"), all.filter((k) => k.redemptions_lost).map(warning));
  offer(chooser, usable.map((k) => k.name), chosen);
  const space = usable.find((k) => k.name === chooser.value);
  put($("code-space-facts"), checkout ? "This token can only verify, redeem and undo." : space ? describe(space) : explainNone(all));
  if (!space) revealForm(may("admin"));
  $("choosing").hidden = !space;
  $("issuing").hidden = !(space && mayTake(space)) && !$("issued").hasChildNodes();
  $("checking").hidden = !(space && may("keys"));
  $("counting").hidden = !space || Boolean(checkout);
  checkCodesOf(space);
  const text = JSON.stringify([space?.name, space?.codes]);
  if (!$("counting").hidden && text !== listed) showCodeLists(space.name, revoked);
  listed = text;
}

function describe(k) {
  if (k.restricted) return `${shape(k)}.`;

  const who = usesTokens() ? "every user and token with more than read access" : "everybody who reaches the cluster";
  return `${shape(k)}. Not restricted: ${who} can issue these codes.`;
}

function explainNone(all) {
  if (all.length > 0) return "Vouchers are restricted to admins, and to tokens that are limited to their key space.";
  return `Vouchers need a key space of their own. ${may("admin") ? "Create one, then issue codes and check them." : "An admin can create one."}`;
}

function revoked(keyspace, take) {
  dropTake(keyspace, take);
  return recheck();
}

const warning = ({ name }) => h("p", { className: "banner bar-line", "data-key": name },
  h("span", {}, h("strong", {}, `No code of ${name} can be redeemed.`), " A recovery or a restore may have lost redemptions, and an admin must accept that."),
  may("admin") && button({ className: "small danger", onclick: () => acceptLoss(name) }, "Accept lost redemptions"));

function acceptLoss(name) {
  ask({
    title: `Accept lost redemptions of ${name}?`,
    body: h("p", {}, "Codes can then be redeemed again, even if their redemption or revocation was lost. First redo the lost revocations, stop your shop, and undo the redemptions whose success it never saw. Afterwards, redo those of your latest successful orders."),
    action: "Accept",
    danger: true,
    async work() {
      await call("PATCH", `v1/keyspaces/${name}`, { accept_lost_redemptions: true });
      toast(`The codes of ${name} can be redeemed again`);
      return $("vouchers-title");
    },
  });
}
