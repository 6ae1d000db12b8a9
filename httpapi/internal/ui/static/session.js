// Signing in and out, and what the token allows. The page hides the rest; the node enforces it.
import { call, get } from "./api.js";
import { $, put } from "./dom.js";
import { domainHosts, learnDomains } from "./domain-names.js";
import { fault, onSubmit } from "./forms.js";
import { toast } from "./notify.js";
import { openMenu } from "./popup.js";
import { hasRole, hideForbidden, keyspacesOf, limits } from "./roles.js";
import { offerProvider } from "./sign-in.js";
import { token } from "./token.js";
import { discardAll, holdsAny, mayLeave } from "./unsaved.js";

const period = 10_000; // ms

let self = null; // the answer of /v1/tokens/self
let drawn; // what the views have last been drawn for
let shownTo; // the owner whose data the page holds

export const locked = () => Boolean(self?.auth && !self.role);

// usesTokens is true unless the node has said that it requires none.
export const usesTokens = () => !self?.role || Boolean(self.auth);

export const may = (role) => hasRole(self, role);

export const limitedTo = (kind) => limits[kind](self);

// ownKeyspaces returns the names of the key spaces to which the token is limited.
export const ownKeyspaces = () => keyspacesOf(self);

export const mayUse = ({ name, restricted }) => (ownKeyspaces().length > 0 ? ownKeyspaces().includes(name) : !restricted || may("admin"));

// The node does not list the key spaces in which a checkout redeems, so the page knows only their names.
export const checkoutSpaces = (listed) => ownKeyspaces()
  .filter((name) => self.checkout && !listed.some((k) => k.name === name))
  .map((name) => ({ name, isCheckout: true }));

export const mayTake = (keyspace) => may("keys") && mayUse(keyspace) && !keyspace.isCheckout;

export const mayRevoke = (take) => may("admin") || (may("keys") && take.owner === self.owner);

export const mayChangeOwners = () => Boolean(self?.auth) && may("editor");

// learnSelf asks the node about the stored token.
export async function learnSelf({ background } = {}) {
  const secret = token.get();
  try {
    const next = await introduce(secret, background);
    if (secret === token.get()) become(next);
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

// No event says that a restore or another admin has changed the token or the domains.
setInterval(() => {
  if (self && !locked() && !document.hidden) learnSelf({ background: true });
}, period);

// The views need the domains before their first request.
async function introduce(secret, background) {
  const answer = await get("v1/tokens/self", { secret, background });
  if (limits.keyspace(answer)) return answer;

  await learnDomains({ secret, background }).catch((error) => {
    if (error.code !== "not_initialized") throw error; // the role is known, and the domains follow after the init
  });
  return answer;
}

const isOtherOwner = ({ owner }) => owner && shownTo && owner !== shownTo;

const wayToSave = () => `To save what this page holds, sign in as ${shownTo}.`;

function become(next) {
  if (isOtherOwner(next)) {
    if (!holdsAny()) return discardAll(); // removes the other owner's data, also from memory
    fault($("sign-in"), new Error(`Another tab has signed in as ${next.owner}. ${wayToSave()}`));
    next = { auth: true };
  }

  const news = JSON.stringify([next, domainHosts()]);
  if (news === drawn) return;

  drawn = news;
  self = next;
  shownTo ??= self.owner;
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
  if (isOtherOwner(next) && !await mayLeave("Discard and sign in", wayToSave())) return;

  token.forget();
  token.set(secret, { remember: data.has("remember") });
  if (isOtherOwner(next)) return discardAll();

  form.reset();
  become(next);
  document.dispatchEvent(new Event("kgs-token"));
});

// forget reloads the page, which removes everything that the token gave access to, from the screen and from memory.
function forget() {
  token.forget();
  discardAll();
}

// leaving returns an item of the menu.
const leaving = (text, work) => ({ text, symbol: "leave", run: async () => await mayLeave(text) && work() });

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
  if (!holdsAny()) return discardAll();
  become({ auth: true }); // hides the codes and keys until their owner is back
  await learnSelf();
  document.dispatchEvent(new Event("kgs-token"));
});
document.addEventListener("kgs-unauthorized", learnSelf);
