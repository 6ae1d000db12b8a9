// Signing in and out, and what the token allows. The page hides the rest; the node enforces it.
import { get } from "./api.js";
import { $, put } from "./dom.js";
import { learnDomains } from "./domain-names.js";
import { fault, onSubmit } from "./forms.js";
import { openMenu } from "./popup.js";
import { token } from "./token.js";

const roles = ["", "read", "keys", "write", "admin"];
let self = null; // the answer of /v1/tokens/self
let shownTo; // the owner whose data the page holds

export const locked = () => Boolean(self?.auth && !self.role);

export const may = (role = "") => roles.indexOf(self?.role ?? "") >= roles.indexOf(role);

export const mayChange = (link) => may("write") && (may("admin") || !link.owner || link.owner === self.owner);

// learnSelf asks the node about the stored token.
export async function learnSelf() {
  const secret = token.get();
  try {
    become(await introduce(secret));
  } catch (error) {
    if (secret !== token.get()) return;
    if (error.status !== 401) return become(self ?? {});
    if (secret && !locked()) fault($("sign-in"), error);
    become({ auth: true });
  }
}

// The views need the domains before their first request.
async function introduce(secret) {
  const answer = await get("v1/tokens/self", { secret });
  await learnDomains({ secret });
  return answer;
}

function become(next) {
  if (JSON.stringify(next) === JSON.stringify(self)) return;
  self = next;
  shownTo ??= self.owner;
  if (self.owner && self.owner !== shownTo) return location.reload();
  for (const el of document.querySelectorAll("[data-auth], [data-needs]")) {
    el.hidden = ("auth" in el.dataset && !self.auth) || !may(el.dataset.needs);
  }
  put($("role"), self.role ?? "");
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

// Reloading removes everything that the token gave access to, from the screen and from memory.
function signOut() {
  token.forget();
  location.reload();
}

$("account").addEventListener("click", () => openMenu($("account"), [{ text: "Forget the token", symbol: "leave", run: signOut }]));
token.onChange(() => location.reload());
document.addEventListener("kgs-unauthorized", learnSelf);
