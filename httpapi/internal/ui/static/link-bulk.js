// The dialogs for selected links. Each takes their filter, their amount in words, and the done of inSteps.
import { ask } from "./dialog.js";
import { h, put } from "./dom.js";
import { idOf } from "./domain-names.js";
import { plural } from "./format.js";
import { pauseHint } from "./link-edit.js";
import { Fields } from "./link-fields.js";
import { Copy, mostCopied, mostNamed, names, readOwn, undoHint } from "./link-undo.js";
import { labels } from "./problem.js";
import { inSteps, leftOut, runSteps } from "./steps.js";
import { TagInput } from "./tag-input.js";

const orAll = (filter) => (Object.keys(filter).some((name) => name !== "domain") ? filter : { ...filter, all: true });

export const update = (filter, changes, done, verb = "Changed") =>
  inSteps({ path: "v1/links/bulk/update", request: () => ({ ...orAll(filter), ...changes() }), verb, done });

export function changeTags({ filter, amount }, done) {
  const inputs = ["add_tags", "remove_tags"].map((name) => [name, new TagInput(name, labels[name])]);
  function changes() {
    const given = inputs.map(([name, input]) => [name, input.value]).filter(([, tags]) => tags.length);
    if (!given.length) throw new Error("Enter a tag to add or to remove.");
    return Object.fromEntries(given);
  }
  ask({ title: `Change the tags of ${amount}`, body: inputs.map(([, input]) => input.el), action: "Change tags", work: update(filter, changes, done) });
}

export function changeExpiry({ filter, amount }, done) {
  const fields = new Fields(["expires_at"]);
  const changes = () => ({ expires_at: "", ...fields.changes() });
  ask({ title: `Change the expiry of ${amount}`, body: fields.el, action: "Change expiry", work: update(filter, changes, done) });
}

export function pauseLinks({ filter, amount }, done) {
  const body = h("p", {}, "Paused links do not redirect until you resume them. They keep their keys and their statistics.");
  ask({ title: `Pause ${amount}?`, body, action: "Pause", work: update(filter, () => ({ paused: true }), done, "Paused") });
}

export function resumeLinks({ filter, amount }, done) {
  const body = h("p", {}, "The paused ones among them will redirect again.");
  ask({ title: `Resume ${amount}?`, body, action: "Resume", work: update(filter, () => ({ paused: false }), done, "Resumed") });
}

export function deleteLinks({ filter, amount }, done) {
  const path = "v1/links/bulk/delete";
  const remove = inSteps({ path, request: () => filter, verb: "Deleted", done: offerUndo });
  const keys = h("p", { className: "hint", hidden: !filter.keys }, filter.keys && names(filter.keys));
  const wayBack = h("p", {}, undoHint());
  let copy = filter.keys && new Copy(filter); // none if there are too many links
  let announced; // the number of links that the user is about to confirm

  async function offerUndo(complete, sum) {
    done(complete);
    const panel = await copy?.offer(complete && !sum.undercounted ? sum.count : undefined);
    panel?.scrollIntoView({ block: "nearest" });
  }

  async function count(dialog) {
    const sum = { count: 0 };
    const progress = () => dialog.report(`Counting: ${plural(sum.count, "link")}…`);
    progress();
    await runSteps(path, { ...orAll(filter), dry_run: true }, sum, { signal: dialog.signal, progress });
    return sum;
  }

  function announce(dialog, sum) {
    announced = sum.count;
    copy = announced <= mostCopied ? new Copy(filter) : null;
    if (!copy) put(wayBack, `There is no Undo for more than ${plural(mostCopied, "link")}. Export them first, so that an admin can put them back.`);
    dialog.report(`${plural(sum.count, "link")} will be deleted. ${leftOut(sum)}`);
  }

  // The user confirms an exact number, and links that are created after the count are spared.
  async function countFirst(dialog) {
    const sum = await count(dialog);
    if (dialog.signal.aborted) return;
    if (!sum.count) return dialog.finish(`There is nothing to delete. ${leftOut(sum)}`);
    filter = { ...filter, created_before: new Date(sum.newest + 1).toISOString() };

    const first = await readOwn(filter, Math.min(mostNamed, sum.count), { signal: dialog.signal });
    put(keys, names(first.map(idOf), sum.count));
    keys.hidden = false;
    announce(dialog, sum);
  }

  // An import can give new links earlier dates, so only another count shows them.
  async function work(dialog) {
    if (announced) {
      const sum = await count(dialog);
      if (dialog.signal.aborted) return false;
      if (sum.count > announced) {
        announce(dialog, sum);
        throw new Error("More links match now, perhaps because an import is running. Nothing was deleted yet.");
      }
      announced = 0; // another try resumes the deletion
    }

    await copy?.read(dialog);
    return remove(dialog);
  }

  ask({
    title: `Delete ${amount}?`,
    body: [keys, h("p", {}, "Deleted links stop working, and no new link gets their keys."), wayBack, pauseHint()],
    instead: { text: "Pause instead", run: () => pauseLinks({ filter, amount }, done) },
    action: "Delete",
    danger: true,
    prepare: filter.keys ? null : countFirst,
    work,
  });
}
