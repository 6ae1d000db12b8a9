// The dialogs for selected links, and for deleting one. A target is the filter, amount and done of askWithPlan.
import { $, h, put, render } from "./dom.js";
import { idOf } from "./domain-names.js";
import { plural } from "./format.js";
import { field, verbatim } from "./forms.js";
import { cacheNote, togglePause } from "./link-edit.js";
import { Fields, webAddress } from "./link-fields.js";
import { ownerField } from "./link-owner.js";
import { obstacle } from "./link-parts.js";
import { askWithPlan } from "./link-plan.js";
import { Copy, mostCopied, undoHint } from "./link-undo.js";
import { toast } from "./notify.js";
import { labels, mistake } from "./problem.js";
import { may } from "./session.js";
import { deletePath } from "./steps.js";
import { TagInput } from "./tag-input.js";

const path = "v1/links/bulk/update";
const mostShown = 5; // examples of new targets
const pauseHint = "A pause stops a link too, but keeps its key and its statistics, and you can undo it. A paused link still expires.";

// askForChanges is for the dialogs that have fields.
const askForChanges = (target, what, body, changes) =>
  askWithPlan({ ...target, path, firstPath: deletePath, title: (links) => `Change the ${what} of ${links}`, body, action: `Change ${what}`, changes });

export function changeTags(target) {
  const edited = () => body[0].dispatchEvent(new Event("input", { bubbles: true })); // removing a tag is no such event
  const inputs = ["add_tags", "remove_tags"].map((name) => [name, new TagInput(name, labels[name], edited, { splits: name === "add_tags" })]);
  const body = inputs.map(([, input]) => input.el);
  askForChanges(target, "tags", body, () => {
    const given = inputs.map(([name, input]) => [name, input.value]).filter(([, tags]) => tags.length);
    if (!given.length) throw new Error("Enter a tag to add or to remove.");
    return Object.fromEntries(given);
  });
}

export function changeExpiry(target) {
  const fields = new Fields(["expires_at"]);
  askForChanges(target, "expiry", fields.el, () => ({ expires_at: "", ...fields.changes() }));
}

export function changeOwners(target) {
  const { el, read, check } = ownerField("new_owner");
  askForChanges({ ...target, check }, "owner", el, () => {
    if (!read()) throw mistake("new_owner", "enter who gets the links");
    return { new_owner: read() };
  });
}

const urlField = (name, placeholder, help) => field(labels[name], { name, placeholder, inputMode: "url", ...verbatim }, help);

export function retarget(target) {
  const fields = [
    urlField("from_url", "https://old.example/blog", "Only a whole host and whole parts of the path match. http:// differs from https://."),
    urlField("to_url", "https://new.example/news"),
  ];
  const moves = h("ul", { className: "moves" });

  function changes() {
    const [from, to] = fields.map(({ control }) => {
      if (!control.value.trim()) throw mistake(control.name, "enter the beginning of an address");
      return webAddress(control.value.trim());
    });
    return { from, to };
  }

  function show({ changes: entered, count, examples = [], failures = [] }, form) {
    put(form.querySelector(".primary"), entered && count > 0 ? "Replace" : "Preview");
    render(moves, entered && count === 0 && h("li", {}, `Searched for targets that begin with ${entered.from}`),
      examples.slice(0, mostShown).map(({ link, from, to }) => h("li", {}, h("strong", {}, link), h("del", {}, from), h("ins", {}, to))),
      failures.slice(0, mostShown).map(({ link, reason }) => h("li", {}, h("strong", {}, link), `Left out: ${reason}.`)));
  }

  const title = (links) => `Replace targets in ${links}`;
  askWithPlan({ ...target, path: "v1/links/bulk/retarget", firstPath: deletePath, title, body: [fields, moves], action: "Preview", preview: true, changes, show });
}

export function pauseLinks(target) {
  const body = h("p", {}, "Paused links do not redirect until you resume them. They keep their keys and their statistics. ", cacheNote);
  askWithPlan({ ...target, path, title: (links) => `Pause ${links}?`, body, action: "Pause", changes: () => ({ paused: true }), will: "be paused", did: "Paused" });
}

export function resumeLinks(target) {
  askWithPlan({ ...target, path, title: (links) => `Resume ${links}?`, action: "Resume", changes: () => ({ paused: false }), will: "be resumed", did: "Resumed" });
}

// deleteLink calls deleted after the deletion of one link, and changed after a pause or a failure.
export function deleteLink(link, deleted, changed) {
  const id = idOf(link);
  const instead = !link.paused && obstacle(link) !== "Expired" && { text: "Pause instead", run: () => togglePause(link, changed) };
  const offered = () => toast(`Deleted ${id}. ${may("admin") ? "Undo" : "Its file"} is above the list`);
  askToDelete({ filter: { keys: [id] }, title: () => `Delete ${id}?`, instead, done: (complete) => (complete ? deleted() : changed()) }, offered);
}

export function deleteLinks(target) {
  const instead = { text: "Pause instead", run: () => pauseLinks(target) };
  askToDelete({ ...target, title: (links) => `Delete ${links}?`, instead }, () => $("deleted").firstChild.scrollIntoView({ block: "nearest" }));
}

// askToDelete calls offered once the page offers the way back.
function askToDelete(options, offered) {
  const wayBack = undoHint();
  const usual = wayBack.textContent;
  const copy = new Copy(options.filter);
  askWithPlan({
    ...options,
    path: deletePath,
    body: [h("p", {}, "Deleted links stop working, and no new link gets their keys."), wayBack, options.instead && h("p", {}, pauseHint)],
    action: "Delete",
    danger: true,
    will: "be deleted",
    did: "Deleted",
    show: ({ count }) => put(wayBack, count <= mostCopied ? usual
      : `There is no Undo for more than ${plural(mostCopied, "link")}. Export them first, so that an admin can put them back.`),
    // Copying takes a while. The keys keep out the links that begin to match meanwhile.
    async before(dialog, { count, keys }) {
      if (count <= mostCopied) await copy.read(dialog);
      return count === keys.length && { keys };
    },
    async done(complete, count) {
      options.done(complete);
      if (await copy.offer(complete ? count : undefined)) offered();
    },
  });
}
