// Looking up, redeeming and revoking one code. The search covers every key space that the token may use, including
// retired ones. If the code would fit more than five key spaces, the user must choose one first.
import { call, detailed, perhapsRetried } from "./api.js";
import { ask } from "./dialog.js";
import { $, button, fact, h, icon, render } from "./dom.js";
import { count, plural, when } from "./format.js";
import { fault, field, onSubmit } from "./forms.js";
import { toast } from "./notify.js";
import { labels, mistake } from "./problem.js";
import { refresh } from "./router.js";
import { mayTake, ownKeyspaces } from "./session.js";

const states = {
  valid: ["Valid", ""],
  redeemed: ["Redeemed", "It has no use left."],
  expired: ["Expired", ""],
  not_yet: ["Not valid yet", ""],
  revoked: ["Revoked", ""],
  not_issued: ["Not issued", "Nobody has received this code."],
  mistyped: ["Mistyped", "A character is wrong or missing."],
  foreign: ["Unknown", "It is mistyped, or belongs to a key space that this token may not use."],
};

const mostAsked = 5; // key spaces in one lookup

const input = $("check-code").elements.code;
const view = {
  spaces: [], // the chosen one first
  closed: [], // the key spaces that the token may not use
  found: null, // the state of the code, with its key space
  lookups: 0, // the answer to an earlier one is out of date
};

export function lookUpIn(spaces, closed) {
  Object.assign(view, { spaces, closed });
  show(spaces.some((k) => k.name === view.found?.keyspace) ? view.found : null);
}

function show(found) {
  view.found = found;
  render($("code-state"), found && describe(found));
}

function close() {
  view.lookups++;
  show(null);
  input.value = "";
  input.focus();
}

onSubmit($("check-code"), () => {
  show(null); // after an error, the state of another code must not stay
  const code = input.value.trim();
  if (!code) throw mistake("code", "enter one");

  const [chosen, ...others] = view.spaces;
  const candidates = [chosen, ...others.filter((k) => k.isCheckout || hasFormOf(k, code))];
  return check(code, candidates.slice(0, mostAsked).map((k) => k.name));
});

// hasFormOf compares only the prefix and the length. The node decides the rest.
function hasFormOf({ prefix = "", alphabet, length, lengths = [{ length }], check: hasCheck }, code) {
  const bare = (text) => text.replace(/[^a-z\d]/gi, "").toLowerCase();
  const rest = bare(code).length - bare(prefix).length - Boolean(hasCheck);
  const mayBeShorter = /[_-]/.test(alphabet); // bare removes these
  return bare(code).startsWith(bare(prefix)) && lengths.some((l) => rest === l.length || (mayBeShorter && rest < l.length));
}

// check shows the state of a code in the first of these key spaces that has issued it, or else in one whose form it has.
async function check(code, names) {
  const lookup = ++view.lookups;
  const answers = [];
  for (const keyspace of names) {
    const answer = await call("POST", "v1/codes/verify", { keyspace, code }, { harmless: true });
    if (lookup !== view.lookups) return;

    answers.push({ ...answer, keyspace });
    if (answer.take) break;
  }

  const best = answers.find((a) => a.take) ?? answers.find((a) => a.state === "not_issued") ?? answers[0];
  show(mayBeForeign(best, code) ? { ...best, state: "foreign" } : best);
}

// A token that is limited to a key space does not learn the forms of the others.
const mayBeForeign = ({ take, state }, code) => !take && (view.closed.some((k) => hasFormOf(k, code)) || (state === "mistyped" && ownKeyspaces().length > 0));

// recheck follows an attempt to change the code, so its error does not belong into the dialog.
export async function recheck() {
  if (!view.found) return;
  await check(view.found.code, [view.found.keyspace]).catch((error) => {
    show(null);
    fault($("check-code"), error);
  });
}

// reread follows a change of the cluster, such as a restore. If it fails, the banner says why.
export function reread() {
  if (view.found?.take) check(view.found.code, [view.found.keyspace]).catch(() => show(null));
}

function describe({ keyspace, code, state, take, label, not_before, expires_at, uses, uses_left, redemptions, pause }) {
  const which = { keyspace, code };
  const [name, meaning] = states[state];
  const space = view.spaces.find((k) => k.name === keyspace);
  const unlisted = uses - uses_left - redemptions.length;
  return [
    h("p", { className: "bar-line" },
      h("strong", { className: "mono" }, code), h("span", { className: state === "valid" ? "badge good" : "badge" }, name), h("span", { className: "dim" }, meaning, state === "not_issued" && ` It has the form of ${which.keyspace}.`),
      h("span", { className: "acts" },
        state === "valid" && button({ className: "small", "data-key": "redeem", onclick: () => redeem(which) }, "Redeem"),
        unlisted > 0 && button({ className: "small", "data-key": "undo", onclick: () => undoByReference(which) }, "Undo by reference"),
        take && state !== "revoked" && mayTake(space) && button({ className: "small danger", "data-key": "revoke", onclick: () => revoke(which) }, "Revoke")),
      button({ className: "plain close", ariaLabel: "Close the code", title: "Close", onclick: close }, icon("close"))),
    pause && h("p", { className: "notice" }, "It cannot be redeemed until an admin ends the pause."),
    take && h("dl", { className: "code-facts" },
      fact("Label", label ? h("bdi", {}, label) : "None"),
      fact("Uses left", `${count(uses_left)} of ${count(uses)}`),
      not_before && fact(labels.not_before, when(not_before)),
      fact("Expires", expires_at ? when(expires_at) : "Never"),
      fact("Key space", which.keyspace),
      fact("Batch", take)),
    (redemptions.length > 0 || unlisted > 0) && h("ul", { className: "redemptions", role: "list", ariaLabel: "Redemptions" },
      redemptions.map(({ reference, time }) => h("li", { "data-key": reference },
        h("p", {}, h("span", { className: "dim" }, "Redeemed by "), h("bdi", {}, reference)), when(time),
        button({ className: "small", ariaLabel: `Undo ${reference}`, onclick: () => undo(which, reference) }, "Undo"))),
      unlisted > 0 && h("li", { className: "dim" }, `Redeemed ${plural(unlisted, "more time")}; the CSV file has all`)),
  ];
}

// What each action reports if it has changed the code, and if somebody had made the same change before.
const outcomes = {
  redeem: (code) => [`Redeemed ${code}`, `${code} was already redeemed with this reference.`],
  undo: () => ["Undid the redemption", "This redemption was already undone."],
  revoke: (code) => [`Revoked ${code}`, `${code} was already revoked.`],
};

async function change(dialog, action, body) {
  const isKnownRepeat = action === "redeem" && view.found?.redemptions.some(({ reference }) => reference === body.reference);
  const { answer, wasDone } = await call("POST", `v1/codes/${action}`, body, { format: detailed }).catch((error) => {
    recheck(); // a refusal often means that somebody else has changed the code
    throw error;
  });
  if (answer.undone === false) throw mistake("reference", "it has not redeemed this code, and now never can; the CSV file has all references");

  const [done, repeated] = outcomes[action](body.code);
  if (!wasDone) toast(done);
  refresh();
  await recheck();
  return wasDone ? dialog.finish(`${repeated} ${isKnownRepeat ? "Nothing has changed." : perhapsRetried}`) : input;
}

// askFor asks before it changes a code. With help, it also asks for a reference.
function askFor(action, which, { text, help, ...options }) {
  const reference = help && field("Reference", { name: "reference", autocomplete: "off", autocapitalize: "off" }, `Such as the id of the order. ${help}`);
  ask({
    ...options,
    body: reference || h("p", {}, text),
    danger: action !== "redeem",
    async work(dialog) {
      const typed = reference?.control.value.trim();
      if (typed === "") throw mistake("reference", "enter one, such as the id of the order");
      return change(dialog, action, { reference: typed, ...which });
    },
  });
  reference?.control.focus();
}

const redeem = (which) => askFor("redeem", which, {
  title: `Redeem ${which.code}`,
  help: "A retry with the same reference does not use the code again.",
  action: "Redeem",
});

// undoByReference reaches the redemptions that the state of a code does not list.
const undoByReference = (which) => askFor("undo", which, {
  title: `Undo a redemption of ${which.code}`,
  help: "The code gets that use back, and the reference cannot redeem it again.",
  action: "Undo",
});

const undo = (which, reference) => askFor("undo", { ...which, reference }, {
  title: "Undo this redemption?",
  text: [`${which.code} gets back the use that “`, h("bdi", {}, reference), "” has taken. That reference cannot redeem it again."],
  action: "Undo",
});

const revoke = (which) => askFor("revoke", which, {
  title: `Revoke ${which.code}?`,
  text: "The code can never be redeemed again. Its redemptions stay.",
  action: "Revoke",
});
