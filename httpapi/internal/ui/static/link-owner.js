// The dialogs that give links to another owner.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { idOf, linkPath } from "./domain-names.js";
import { update } from "./link-bulk.js";
import { toast } from "./notify.js";
import { labels, mistake } from "./problem.js";

const hint = "The e-mail address of a person, in lower case, or the name of a token.";

const ownerInput = (name, value) => h("input", { name, value, autocomplete: "off", autocapitalize: "off" });

const field = (input, help) => h("label", { className: "field" }, labels.owner, input, h("small", {}, help));

// changeOwner calls done after the change.
export function changeOwner(link, done) {
  const input = ownerInput("owner", link.owner);
  ask({
    title: `Change the owner of ${idOf(link)}`,
    body: field(input, `${hint} Without an owner, everybody who can create links can change this one.`),
    action: "Change owner",
    async work() {
      await call("PATCH", linkPath(link), { owner: input.value.trim() });
      toast(`Saved ${idOf(link)}`);
      done();
    },
  });
}

// changeOwners is for selected links, like the dialogs of link-bulk.js.
export function changeOwners({ filter, amount }, done) {
  const input = ownerInput("set_owner");
  function changes() {
    if (!input.value.trim()) throw mistake("set_owner", "enter who gets the links");
    return { set_owner: input.value.trim() };
  }
  ask({ title: `Change the owner of ${amount}`, body: field(input, hint), action: "Change owner", work: update(filter, changes, done) });
}
