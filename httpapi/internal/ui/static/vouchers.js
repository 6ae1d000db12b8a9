// The Vouchers view: the choice of a key space, and the warning about lost redemptions.
import { call } from "./api.js";
import { issueCodes } from "./code-issue.js";
import { showCodeLists } from "./code-lists.js";
import { lookUpIn, reread } from "./codes.js";
import { confirmChange } from "./confirm.js";
import { $, button, h, icon, offer, put, render } from "./dom.js";
import { count } from "./format.js";
import { createKeyspace } from "./keyspace-create.js";
import { allKeyspaces, onKeyspaces, remember } from "./keyspaces.js";
import { hashOf, refresh, replace } from "./router.js";
import { checkoutSpaces, limitedTo, may, mayTake, mayUse, ownKeyspaces } from "./session.js";

const chooser = $("code-space");
let chosen; // the key space; it stays while the user is in other views

const choose = (name) => replace(hashOf("vouchers", { keyspace: name }));

const create = () => createKeyspace({ redeemable: true }, ({ name }) => {
  if ($("vouchers").hidden) return;
  choose(name);
  $("issue-codes").focus();
});

chooser.addEventListener("change", () => choose(chooser.value));
$("issue-codes").addEventListener("click", () => issueCodes(chosen));
$("new-codes").addEventListener("click", create);

export function showVouchers({ params, signal }) {
  const wanted = params.get("keyspace");
  draw(wanted);
  reread();

  if (!$("code-card").hidden) showCodeLists(chosen.name, params, signal);

  onKeyspaces(() => {
    const before = chosen?.name;
    draw(wanted);
    if (chosen?.name !== before) refresh();
  }, signal);
}

function draw(wanted) {
  const known = limitedTo("checkout") ? [] : allKeyspaces();
  const all = known ? [...known.filter((k) => k.redeemable), ...checkoutSpaces(known)] : [];
  const usable = all.filter(mayUse);

  // The codes of a retired key space still work, but the view lists them only if the address asks for them.
  const offered = usable.filter((k) => !k.retired || k.name === wanted);
  const named = (name) => offered.find((k) => k.name === name);
  chosen = wanted ? named(wanted) : named(chosen?.name) ?? offered[0];
  offer(chooser, offered.map((k) => k.name), chosen?.name);
  lookUpIn(chosen ? [chosen, ...usable.filter((k) => k !== chosen)] : usable, all.filter((k) => !mayUse(k)));

  chooser.hidden = !chosen;
  $("issue-codes").hidden = !chosen || chosen.retired || !mayTake(chosen);
  $("new-codes").hidden = !chosen || !may("admin");
  $("check-code").hidden = usable.length === 0 || !may("keys");
  $("code-card").hidden = !chosen || Boolean(chosen.isCheckout);
  put($("code-totals"), chosen?.isCheckout ? "In this key space, your token can only verify, redeem and undo." : totals(chosen));
  render($("lost"), all.filter((k) => k.redemptions_lost).map(warning));
  render($("no-vouchers"), known && !chosen && h("div", { className: "empty" }, icon("ticket"), h("p", {}, wanted ? explainMissing(wanted, all) : explainNone(all, usable)),
    wanted && offered.length > 0 && h("a", { href: "#vouchers" }, "Show the other vouchers"),
    may("admin") && button({ className: "primary", onclick: create }, "New key space")));
}

function totals(k) {
  if (!k?.codes) return "";
  return k.retired ? "retired" : `${count(k.codes.issued)} issued, ${count(k.codes.redeemed)} redeemed`;
}

function explainMissing(name, all) {
  if (all.some((k) => k.name === name)) return `${name} is restricted to admins, and to tokens that are limited to it.`;
  return `No key space for vouchers is called ${name}${ownKeyspaces().length > 0 ? ", or this token may not use it" : ""}.`;
}

function explainNone(all, usable) {
  if (usable.length > 0) return "All key spaces for vouchers are retired. Their codes still work, and Keys has their batches.";
  if (ownKeyspaces().length > 0) return `This token is limited to ${ownKeyspaces().join(", ")}, and cannot use the vouchers of other key spaces.`;
  if (all.length > 0) return "Vouchers are restricted to admins, and to tokens that are limited to their key space.";
  return `Vouchers need a key space of their own. ${may("admin") ? "Create one, then issue codes." : "An admin can create one."}`;
}

const warning = ({ name }) => h("p", { className: "banner bar-line", "data-key": name },
  h("span", {}, h("strong", {}, `No code of ${name} can be redeemed.`), " A recovery, a restore or a rejoin may have lost redemptions, and an admin must accept that."),
  may("admin") && button({ className: "small danger", onclick: () => acceptLoss(name) }, "Accept lost redemptions"));

const acceptLoss = (name) => confirmChange({
  title: `Accept lost redemptions of ${name}?`,
  text: "Codes can then be redeemed again, even if their redemption or revocation was lost. First stop your shop, redo the lost refunds, revocations and changes of batches, and undo the redemptions whose success it never saw. Afterwards redeem again for its successful orders that were not refunded, and resume paused batches while you do.",
  action: "Accept",
  danger: true,
  request: () => call("PATCH", `v1/keyspaces/${name}`, { accept_lost_redemptions: true }).then(remember),
  done: `The codes of ${name} can be redeemed again`,
  focus: () => $("vouchers-title"),
});
