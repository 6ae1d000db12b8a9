// The dialogs that change one link.
import { call, get } from "./api.js";
import { ask } from "./dialog.js";
import { idOf, linkPath } from "./domain-names.js";
import { when } from "./format.js";
import { Fields, same } from "./link-fields.js";
import { toast } from "./notify.js";
import { labels, mistake } from "./problem.js";
import { UTMFields } from "./utm.js";

const editable = ["url", "title", "tags", "not_before", "expires_at", "max_visits", "redirect", "password", "forward_query"];

// editLink calls done with the changed link.
export function editLink(link, done) {
  const fields = new Fields(editable, link);
  const input = fields.el.querySelector("[name=url]");
  const utm = new UTMFields(input);
  input.closest("label").after(utm.el);

  ask({
    title: `Edit ${idOf(link)}`,
    body: fields.el,
    action: "Save",
    async work() {
      const changes = fields.changes();
      if (changes.url === "") throw mistake("url", "enter the address that the link leads to");

      const url = utm.apply(changes.url ?? link.url);
      if (changes.url || url !== link.url) changes.url = url;
      if (!Object.keys(changes).length) return;

      const saved = await save(link, changes);
      if (!saved) {
        const before = link;
        link = await get(linkPath(link));
        fields.show(link, fields.changes());
        utm.show();
        throw conflict(before, link);
      }
      toast(`Saved ${idOf(link)}`);
      done(saved);
    },
  });
}

// save returns the changed link, or null if someone else changed it first.
export async function save(link, changes) {
  try {
    return await call("PATCH", linkPath(link), { ...changes, if_version: link.version ?? 0 });
  } catch (error) {
    if (error.code === "link_changed") return null;
    throw error;
  }
}

function conflict(before, now) {
  const theirs = editable.filter((name) => !same(before[name], now[name])).map((name) => `${labels[name]} is now ${describe(name, now[name])}. `);
  if (before.has_password !== now.has_password) theirs.push(`It now has ${now.has_password ? "a" : "no"} password. `);
  if (before.paused !== now.paused) theirs.push(`It was ${now.paused ? "paused" : "resumed"}. `);
  if (!same(before.rules, now.rules)) theirs.push("It has other redirect rules, which stay. ");
  return new Error(`Not saved: someone else has changed this link. ${theirs.join("")}Save again to apply your changes over theirs.`);
}

function describe(name, value) {
  if (name === "forward_query") return value ? "on" : "off";
  if (!value) return "empty";
  return name === "not_before" || name === "expires_at" ? when(value).textContent : `“${[value].flat().join(", ")}”`;
}

export const cacheNote = "Browsers may remember the target of a permanent redirect for an hour.";

// togglePause pauses or resumes a link, and then calls done.
export async function togglePause(link, done) {
  try {
    await call("PATCH", linkPath(link), { paused: !link.paused });
    const cached = !link.paused && [301, 308].includes(link.redirect) ? `. ${cacheNote}` : "";
    toast(`${link.paused ? "Resumed" : "Paused"} ${idOf(link)}${cached}`);
  } catch (error) {
    toast(error.message);
  }
  done();
}
