// Tokens: list, create, revoke.
import { call, get } from "./api.js";
import { ask } from "./dialog.js";
import { $, button, h, neighbor, put, render } from "./dom.js";
import { plural, when } from "./format.js";
import { fault, onSubmit } from "./forms.js";
import { announce, toast } from "./notify.js";
import { mistake } from "./problem.js";
import { refresh } from "./router.js";
import { copy } from "./save.js";
import { token } from "./token.js";

let redeemable = []; // the names of the key spaces for vouchers
let shownID = null; // of the token whose secret is on the page

// showSecret takes a new token, or null to remove the secret from the page.
function showSecret(made) {
  shownID = made?.id;
  put($("made-name"), made ? made.name || made.id : "");
  put($("made-text"), made?.token ?? "");
  $("made-token").hidden = !made;
}

export async function showTokens({ signal }) {
  try {
    const [{ tokens }, { keyspaces }] = await Promise.all([get("v1/tokens", { signal }), get("v1/keyspaces", { signal })]);
    redeemable = keyspaces.filter((k) => k.redeemable).map((k) => k.name);
    if (!tokens.some((t) => t.id === shownID)) showSecret(null);

    $("token-space").hidden = keyspaces.length < 2;
    $("token-checkout").hidden = redeemable.length === 0;
    render($("new-token").elements.keyspace, h("option", { value: "" }, "All"), keyspaces.map(({ name }) => h("option", { "data-key": name }, name)));
    fault($("tokens-fault"), null);
    render($("token-list"), tokens.toSorted((a, b) => Boolean(a.person) - Boolean(b.person)).map(item));
  } catch (error) {
    if (!signal.aborted) fault($("tokens-fault"), error);
  }
}

function item(t) {
  const name = t.name || t.id;
  const validity = t.expires_at ? [new Date(t.expires_at) > new Date() ? "valid until " : "expired ", when(t.expires_at)] : "does not expire";
  return h("li", { className: "item", "data-key": t.id },
    h("div", { className: "what" },
      h("p", { className: "bar-line" }, h("strong", { dir: "auto" }, name), h("span", { className: "role" }, t.role),
        t.person && h("span", { className: "role" }, "session"),
        token.get().startsWith(`kgs_${t.id}_`) && h("span", { className: "badge good" }, "in use here")),
      h("p", { className: "dim" }, h("code", {}, t.id), t.person && [" · ", h("bdi", {}, t.person)], " · created ", when(t.created_at), " · ", validity,
        t.domain && ` · only ${t.domain === "default" ? "the default domain" : t.domain}`,
        t.keyspace && ` · only the key space ${t.keyspace}`,
        t.checkout && " · only verifies, redeems and undoes",
        t.max_links > 0 && ` · up to ${plural(t.max_links, "link")}`)),
    button({ className: "small danger", ariaLabel: `Revoke ${name}`, onclick: () => revoke(t.id, name) }, "Revoke"));
}

function revoke(id, name) {
  ask({
    title: `Revoke ${name}?`,
    body: h("p", {}, "Requests with this token will be refused."),
    action: "Revoke",
    danger: true,
    async work() {
      await call("DELETE", `v1/tokens/${id}`);
      toast(`Revoked ${name}`);
      refresh();
      return neighbor($("token-list"), id);
    },
  });
}

onSubmit($("new-token"), async (form) => {
  showSecret(null); // beside an error, it would pass for the secret of this token

  const wanted = { role: form.get("role") };
  for (const name of ["name", "domain", "keyspace", "ttl"]) if (form.get(name)?.trim()) wanted[name] = form.get(name).trim();
  if (form.has("checkout")) wanted.checkout = true;
  if (wanted.checkout && !redeemable.includes(wanted.keyspace)) throw mistake("keyspace", `a checkout needs one for vouchers, such as ${redeemable[0]}`);

  const made = await call("POST", "v1/tokens", wanted, { once: false }).finally(refresh); // the token can exist although its response was lost
  $("new-token").reset();
  showSecret(made);
  announce("Token created. It is shown only once");
});

$("copy-token").addEventListener("click", () => copy($("made-text").textContent, "the token"));
