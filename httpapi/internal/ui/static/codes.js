// Checking, redeeming and revoking one code of a redeemable key space.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { $, button, fact, h, render } from "./dom.js";
import { count, plural, when } from "./format.js";
import { fault, onSubmit } from "./forms.js";
import { toast } from "./notify.js";
import { mistake } from "./problem.js";
import { mayTake } from "./session.js";

const states = {
  valid: ["Valid", ""],
  redeemed: ["Redeemed", "It has no use left."],
  expired: ["Expired", ""],
  revoked: ["Revoked", ""],
  not_issued: ["Not issued", "Nobody has received this code."],
  mistyped: ["Mistyped", "A character is wrong or missing."],
};

const input = $("check-code").elements.code;
let space; // the chosen one
let checked = null; // {keyspace, code} of the shown state

export function checkCodesOf(keyspace) {
  space = keyspace;
  if (checked?.keyspace !== space?.name) forget();
}

function forget() {
  checked = null;
  render($("code-state"));
}

onSubmit($("check-code"), () => {
  forget(); // after an error, the state of another code must not stay
  return check({ keyspace: space.name, code: input.value.trim() });
});

async function check(wanted) {
  const answer = await call("POST", "v1/codes/verify", wanted, { harmless: true });
  if (wanted.keyspace !== space?.name) return;
  checked = { keyspace: wanted.keyspace, code: answer.code };
  render($("code-state"), describe(answer, checked));
}

// recheck follows a change that has succeeded, so its error does not belong into the dialog.
export async function recheck() {
  if (!checked) return;
  await check(checked).catch((error) => {
    forget();
    fault($("check-code"), error);
  });
}

function describe({ code, state, take, label, expires_at, uses, uses_left, redemptions }, which) {
  const [name, meaning] = states[state];
  const unlisted = uses - uses_left - redemptions.length;
  return [
    h("p", { className: "bar-line" },
      h("strong", { className: "mono" }, code), h("span", { className: state === "valid" ? "badge good" : "badge" }, name), h("span", { className: "dim" }, meaning),
      h("span", { className: "acts" },
        state === "valid" && button({ className: "small", "data-key": "redeem", onclick: () => redeem(which) }, "Redeem"),
        take && state !== "revoked" && mayTake(space) && button({ className: "small danger", "data-key": "revoke", onclick: () => revoke(which) }, "Revoke"))),
    take && h("dl", { className: "link-facts" },
      fact("Batch", take, label && [" · ", h("bdi", {}, label)]),
      fact("Expires", expires_at ? when(expires_at) : "Never"),
      fact("Uses left", `${count(uses_left)} of ${count(uses)}`),
      redemptions.map(({ reference, time }) => fact("Redeemed", h("span", { className: "bar-line" }, h("bdi", {}, reference), when(time),
        button({ className: "small", ariaLabel: `Undo ${reference}`, onclick: () => undo(which, reference) }, "Undo")))),
      unlisted > 0 && fact("Redeemed", `${plural(unlisted, "more time")}; the CSV file has all`)),
  ];
}

async function change(action, body, done) {
  await call("POST", `v1/codes/${action}`, body);
  toast(done);
  await recheck();
  return input;
}

function redeem(which) {
  const reference = h("input", { name: "reference", autocomplete: "off", autocapitalize: "off" });
  ask({
    title: `Redeem ${which.code}`,
    body: h("label", { className: "field" }, "Reference", reference, h("small", {}, "Such as the id of the order. A retry with the same reference does not use the code again.")),
    action: "Redeem",
    async work() {
      if (!reference.value.trim()) throw mistake("reference", "enter one, such as the id of the order");
      return change("redeem", { ...which, reference: reference.value.trim() }, `Redeemed ${which.code}`);
    },
  });
}

function undo(which, reference) {
  ask({
    title: "Undo this redemption?",
    body: h("p", {}, `${which.code} gets back the use that “`, h("bdi", {}, reference), "” has taken. That reference cannot redeem it again."),
    action: "Undo",
    danger: true,
    work: () => change("undo", { ...which, reference }, "Undid the redemption"),
  });
}

function revoke(which) {
  ask({
    title: `Revoke ${which.code}?`,
    body: h("p", {}, "The code can never be redeemed again. Its redemptions stay."),
    action: "Revoke",
    danger: true,
    work: () => change("revoke", which, `Revoked ${which.code}`),
  });
}
