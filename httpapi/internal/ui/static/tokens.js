// Tokens: list, create, revoke.
import { call, get } from "./api.js";
import { confirmChange } from "./confirm.js";
import { $, button, h, neighbor, put, render } from "./dom.js";
import { hostNamed } from "./domain-names.js";
import { follow } from "./follow.js";
import { plural, when } from "./format.js";
import { checkbox, fault, onSubmit } from "./forms.js";
import { hasRole, keyspacesOf, limits } from "./roles.js";
import { refresh } from "./router.js";
import { secretPanel, Shelf } from "./shelf.js";
import { token } from "./token.js";
import { onItsWay } from "./unsaved.js";

const state = { tokens: [], keyspaces: [], error: null };
const secrets = new Shelf($("made-token"), (t) => secretPanel("token", `The token ${nameOf(t)}`, summary(t), t.id, t.token));
const form = $("new-token");

export const showTokens = ({ signal }) => follow(state, read, draw, signal);

async function read(options) {
  const [{ tokens }, { keyspaces }] = await Promise.all([get("v1/tokens", options), get("v1/keyspaces?all=true", options)]);
  return { tokens, keyspaces };
}

function draw() {
  const { tokens, error } = state;
  drawForm();
  fault($("tokens-fault"), error);
  render($("token-list"), tokens.toSorted((a, b) => Boolean(a.person) - Boolean(b.person)).map(item));
  if (!error) secrets.remove(({ id }) => !tokens.some((t) => t.id === id));
}

// drawForm turns off the limits that the role cannot have, so that they are not sent.
function drawForm() {
  const { role, domain, spaces, checkout } = form.elements;

  // A chosen key space stays, even if it is retired meanwhile. Otherwise the token would be for all of them.
  const chosen = Array.from(spaces.querySelectorAll(":checked"), (box) => box.value);
  const names = [...new Set([...state.keyspaces.filter((k) => !k.retired).map((k) => k.name), ...chosen])];
  render($("token-spaces"), names.map((name) => checkbox(name, { name: "keyspace", value: name, checked: chosen.includes(name) })));

  domain.disabled = ["monitor", "admin"].includes(role.value);
  spaces.disabled = domain.disabled || role.value === "editor";
  spaces.hidden = spaces.disabled || (names.length < 2 && chosen.length === 0);
  checkout.parentElement.hidden = checkout.disabled = spaces.disabled || role.value === "read" || !chosen.some(isRedeemable);
  put($("token-rights"), `This token will be able to ${rights(wanted())}.`);
}

function wanted() {
  const data = new FormData(form);
  const spaces = data.getAll("keyspace");
  const t = spaces.length > 1 ? { keyspaces: spaces } : { keyspace: spaces[0] };
  for (const name of ["role", "name", "domain", "ttl"]) t[name] = data.get(name)?.trim() || undefined;
  return { ...t, checkout: data.has("checkout") || undefined };
}

const nameOf = (t) => t.name || t.id;

const isInUse = (t) => token.get().startsWith(`kgs_${t.id}_`);

const isRedeemable = (name) => state.keyspaces.some((k) => k.name === name && k.redeemable);

const lifetime = ({ expires_at: end }) => (end ? `${new Date(end) > new Date() ? "valid until" : "expired"} ${when(end).textContent}` : "does not expire");

const summary = (t) => `Role ${t.role} · ${lifetime(t)} · can ${rights(t)}`;

// rights says what a token allows, in words that follow "can".
function rights(t) {
  if (t.role === "monitor") return "see the status and the metrics";
  if (t.role === "admin") return "do everything";

  const links = { write: "read and create links, and change its own", editor: "read, create and change all links" }[t.role] ?? "read links";
  return [
    !limits.keyspace(t) && `${links}${t.domain ? `, only on ${hostNamed(t.domain)}` : ""}`,
    t.max_links > 0 && `own up to ${plural(t.max_links, "link")}`,
    ...keyRights(t),
  ].filter(Boolean).join("; ") || "only see the status";
}

function keyRights(t) {
  const named = keyspacesOf(t);
  const of = (verbs, names) => names.length > 0 && `${verbs} of ${names.join(", ")}`;
  if (!hasRole(t, "keys")) return [of("look up keys", named) || "see all key spaces"];
  if (named.length === 0) return [`take keys${t.domain ? "" : ", and issue, redeem and revoke codes,"} of all key spaces that are not restricted`];

  const isForCodes = (name) => isRedeemable(name) || limits.checkout(t);
  return [
    of("take keys", named.filter((name) => !isForCodes(name))),
    (!t.domain || t.role === "write") && of(t.checkout ? "verify, redeem and undo codes" : "issue, redeem and revoke codes", named.filter(isForCodes)),
  ];
}

const item = (t) => h("li", { className: "item", "data-key": t.id },
  h("div", { className: "what" },
    h("p", { className: "bar-line" }, h("strong", { dir: "auto" }, nameOf(t)), h("span", { className: "role" }, t.role),
      t.person && h("span", { className: "role" }, "session"),
      isInUse(t) && h("span", { className: "badge good" }, "in use here")),
    h("p", { className: "dim" }, h("code", {}, t.id), t.person && [" · ", h("bdi", {}, t.person)], " · created ", when(t.created_at), " · ", lifetime(t)),
    h("p", { className: "dim" }, `Can ${rights(t)}.`)),
  button({ className: "small danger", ariaLabel: `Revoke ${nameOf(t)}`, onclick: () => revoke(t) }, "Revoke"));

const revoke = (t) => confirmChange({
  title: `Revoke ${nameOf(t)}?`,
  text: [summary(t), isInUse(t) ? "You are using this token, so revoking it signs you out." : "Requests with this token will be refused."],
  action: "Revoke",
  danger: true,
  request: () => call("DELETE", `v1/tokens/${t.id}`),
  done: `Revoked ${nameOf(t)}`,
  focus: () => neighbor($("token-list"), t.id),
});

form.addEventListener("change", drawForm);

onSubmit(form, async () => {
  // Beside an error, an earlier secret would pass for the secret of this token.
  if (secrets.items.length > 0 && !await secrets.close(secrets.items[0])) return;

  // The token can exist although its response was lost, so the list is read again after an error too.
  const request = call("POST", "v1/tokens", wanted(), { once: false });
  const made = await onItsWay(request, "A new token is on its way.").finally(refresh);
  form.reset();
  drawForm();
  secrets.add(made).focus();
});
