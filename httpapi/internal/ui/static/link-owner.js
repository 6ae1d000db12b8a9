// Giving links to another owner. The node takes any name, so a typo would lock the real owner out.
import { call, get } from "./api.js";
import { ask } from "./dialog.js";
import { h, render } from "./dom.js";
import { idOf, linkPath } from "./domain-names.js";
import { field, verbatim } from "./forms.js";
import { listPath } from "./link-pages.js";
import { toast } from "./notify.js";
import { labels, mistake } from "./problem.js";
import { may } from "./session.js";

const mostRead = 200; // links whose owners are suggested

// knownOwners returns the owners of some links, and for an admin those of all tokens. It is only a help, so it never fails.
async function knownOwners(filter) {
  const read = (path) => get(path, { background: true }).catch(() => ({}));
  const [{ links = [] }, { tokens = [] }] = await Promise.all([read(listPath(filter, { limit: mostRead })), may("admin") && read("v1/tokens")]);
  return [...new Set([...links.map((link) => link.owner), ...tokens.map((t) => t.name || t.id)])].filter(Boolean).sort();
}

// ownerField returns the field, and functions for its value. check throws once for each owner that is not known.
export function ownerField(name, value, more) {
  const el = field(labels.owner, { name, value, ...verbatim }, ["The e-mail address of a person, in lower case, or the name of a token. ", more]);
  const list = h("datalist", { id: "owners" });
  const suggested = knownOwners({});
  suggested.then((owners) => render(list, owners.map((owner) => h("option", { value: owner }))));
  el.control.setAttribute("list", list.id);

  const read = () => el.control.value.trim();
  let asked = value;
  async function check() {
    const owner = read();
    if (!owner || owner === asked || (await knownOwners({ owner })).includes(owner)) return;

    asked = owner;
    const similar = (await suggested).find((other) => other.toLowerCase() === owner.toLowerCase());
    throw mistake(name, `found no ${may("admin") ? "token and no " : ""}link of “${owner}”. ${similar ? `Did you mean “${similar}”? If not` : "If it is right"}, confirm again.`);
  }
  return { el: [el, list], read, check };
}

// changeOwner calls done after the change.
export function changeOwner(link, done) {
  const { el, read, check } = ownerField("owner", link.owner, "Leave it empty for no owner.");
  ask({
    title: `Change the owner of ${idOf(link)}`,
    body: el,
    action: "Change owner",
    async work() {
      const owner = read();
      await check();
      await call("PATCH", linkPath(link), { owner });
      toast(`Saved ${idOf(link)}`);
      done();
    },
  });
}
