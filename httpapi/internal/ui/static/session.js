// Signing in and out, and what the token allows. The page hides the rest; the node enforces it.
import { call, get } from "./api.js";
import { ask } from "./dialog.js";
import { $, h, put } from "./dom.js";
import { learnDomains } from "./domain-names.js";
import { fault, onSubmit } from "./forms.js";
import { toast } from "./notify.js";
import { openMenu } from "./popup.js";
import { hasRole, hideForbidden } from "./roles.js";
import { hasUnsaved, unsavedKinds } from "./save.js";
import { offerProvider } from "./sign-in.js";
import { token } from "./token.js";

let self = null; // the answer of /v1/tokens/self
let shownTo; // the owner whose data the page holds

export const locked = () => Boolean(self?.auth && !self.role);

// usesTokens is true unless the node has said that it requires none.
export const usesTokens = () => !self?.role || Boolean(self.auth);

export const may = (role) => hasRole(self, role);

// A token that is limited to a key space has no links, and one that is limited to a domain has no codes.
export const limitedTo = (kind) => Boolean(self?.[kind]);

export const mayUse = (keyspace) => !keyspace.restricted || may("admin") || self?.keyspace === keyspace.name;

// A checkout's token can only verify, redeem and undo. It knows nothing of its key space but the name.
export const checkoutSpace = () => self?.checkout && { name: self.keyspace };

export const mayTake = (keyspace) => may("keys") && mayUse(keyspace) && !limitedTo("checkout");

export const mayRevoke = (take) => may("admin") || (may("keys") && take.owner === self.owner);

export const mayChangeOwners = () => Boolean(self?.auth) && may("editor");

export const mayChange = (link) => may("write") && (may("editor") || !link.owner || link.owner === self.owner);

// learnSelf asks the node about the stored token.
export async function learnSelf() {
  const secret = token.get();
  try {
    become(await introduce(secret));
  } catch (error) {
    if (secret !== token.get()) return;
    if (error.status !== 401) return become(self ?? {});
    if (token.isSession()) {
      token.forget();
      fault($("sign-in"), new Error("Your session has ended. Sign in again."));
    } else if (secret && !locked()) fault($("sign-in"), error);
    become({ auth: true });
  }
}

// The views need the domains before their first request.
async function introduce(secret) {
  const answer = await get("v1/tokens/self", { secret });
  if (!answer.keyspace) await learnDomains({ secret });
  return answer;
}

function become(next) {
  if (JSON.stringify(next) === JSON.stringify(self)) return;
  self = next;
  shownTo ??= self.owner;
  if (self.owner && self.owner !== shownTo) return reload();
  hideForbidden(self);
  put($("role"), self.person ?? self.role ?? "");
  put($("account-kind"), self.person ? "Signed in as " : "Token: ");
  $("account").title = self.person ? `${self.owner} · ${self.role}` : "";
  if (locked()) offerProvider();
  document.dispatchEvent(new Event("kgs-self"));
}

const form = $("sign-in").querySelector("form");

onSubmit(form, async (data) => {
  const secret = data.get("token").trim();
  if (!/^[!-~]+$/.test(secret)) throw new Error("This is not a token. Tokens start with kgs_ and have no spaces.");
  const next = await introduce(secret);
  token.forget();
  token.set(secret, { remember: data.has("remember") });
  form.reset();
  become(next);
  document.dispatchEvent(new Event("kgs-token"));
});

window.onbeforeunload = (event) => {
  if (hasUnsaved()) event.preventDefault();
};

// Reloading removes everything that the token gave access to, from the screen and from memory. The browser must not
// offer to stay.
function reload() {
  window.onbeforeunload = null;
  location.reload();
}

function forget() {
  token.forget();
  reload();
}

const losses = {
  codes: "Some codes under Vouchers were not copied or downloaded. They stay valid, but only an admin can download them later.",
  keys: "Some keys under Keys, or their receipt, were not copied or downloaded. Nobody can get them later, and without the receipt you cannot return the keys.",
};

// leaving returns an item of the menu. It asks first, because the page hides codes and keys once the token is gone.
function leaving(text, work) {
  const confirm = (kinds) => ask({
    title: `Discard the ${kinds.join(" and ")}?`,
    body: kinds.map((kind) => h("p", {}, losses[kind])),
    action: text,
    danger: true,
    async work() { await work(); },
  });
  return { text, symbol: "leave", run: () => (hasUnsaved() ? confirm(unsavedKinds()) : work()) };
}

async function signOut() {
  try {
    await call("DELETE", "v1/sessions/self", undefined, { once: false, secret: token.get() });
  } catch (error) {
    if (error.status !== 401 && error.code !== "token_not_found") return toast(`You are still signed in. ${error.message}`);
  }
  forget();
}

$("account").addEventListener("click", () => openMenu($("account"), self.person
  ? [{ text: "My links", symbol: "link", run: () => { location.hash = `#links?${new URLSearchParams({ owner: self.owner })}`; } }, leaving("Sign out", signOut)]
  : [leaving("Forget the token", forget)]));
token.onChange(async () => {
  if (!hasUnsaved()) return reload();
  become({ auth: true }); // hides the codes and keys until their owner is back
  await learnSelf();
  document.dispatchEvent(new Event("kgs-token"));
});
document.addEventListener("kgs-unauthorized", learnSelf);
