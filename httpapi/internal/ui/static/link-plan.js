// The dialog for an action on many links. It shows a plan, which is the node's answer to a dry run, and acts only if
// another dry run gives the same plan.
import { pause } from "./api.js";
import { ask } from "./dialog.js";
import { h, put } from "./dom.js";
import { count, plural } from "./format.js";
import { fault } from "./forms.js";
import { same } from "./link-fields.js";
import { names } from "./link-parts.js";
import { toast } from "./notify.js";
import { dryRun, leftOut, runSteps } from "./steps.js";

const typingDelay = 300; // ms

// askWithPlan takes body, action, danger and instead as ask does, and:
//
//   title      returns the title for some links in words; amount is these words until the node has counted
//   path       of the request, and filter its conditions
//   changes    returns the other fields of the request, or throws a mistake
//   firstPath  of a dry run that finds all links in question, if the user has yet to enter the changes
//   preview    true if the first submit of any changes only shows their plan
//   will, did  the words for the plan and for the result, such as "be paused" and "Paused"
//   found      the words for the links of firstPath
//   onlyOwn    true if the filter matches links of other owners, which the user has not selected
//   show       draws more of a plan
//   check      runs first at each submit, and may throw a mistake
//   before     runs before each attempt, and returns further conditions
//   done       gets whether the action is complete, and its count, once the dialog is closed and the work has stopped
export function askWithPlan({
  title, amount, path, filter, changes = () => ({}), firstPath, preview, will = "change", did = "Changed", found = "selected", onlyOwn, show, check, before, done, ...rest
}) {
  const state = { first: null, plan: null, sum: null }; // a plan and a sum have the changes that they are for
  const named = h("p", { className: "hint names", tabIndex: 0, hidden: true });
  let dialog;
  let typing = new AbortController();

  // Links that are created after the first count are spared.
  const conditions = () => ({ ...filter, ...(state.first?.newest && { created_before: new Date(state.first.newest + 1).toISOString() }) });

  // A retry takes the links that a lost attempt has moved for ones that were there before.
  function omissions(sum) {
    const { skipped, skipped_no_owner } = sum.skipped >= state.first.skipped ? sum : state.first;
    return leftOut({ ...sum, skipped: !onlyOwn && skipped, skipped_no_owner, already_moved: state.plan.already_moved });
  }

  function draw() {
    const { plan } = state;
    const form = named.closest("form");
    put(form.querySelector("h2"), title(plural(plan.count || state.first.count, "link")));
    put(named, names(plan.keys, plan.count, filter.keys?.length));
    named.hidden = !plan.keys.length;
    dialog.report(`${plural(plan.count, "link")} ${plan.changes ? `will ${will}` : found}. ${omissions(plan)}`);
    show?.(plan, form);
  }

  async function makePlan(wanted, signal) {
    const progress = (sum) => dialog.report(`Counting: ${plural(sum.count, "link")}…`);
    const plan = await dryRun(wanted ? path : firstPath, { ...conditions(), ...wanted }, { signal, progress });
    state.plan = { ...plan, changes: wanted };
    state.first ??= plan;
    draw();
  }

  async function prepare(opened) {
    const form = named.closest("form");
    dialog = opened;
    dialog.report("Counting…");
    await makePlan(firstPath ? null : changes(), dialog.signal).catch((error) => fault(form, error)); // a submit counts again
    if (state.plan?.count === 0) return finishEmpty();

    const update = (delay) => follow(delay).catch(() => {}); // a submit reports mistakes
    form.addEventListener("input", () => update(typingDelay));
    if (firstPath) update(0); // an empty field can be a change too; waiting for its plan would ignore an early Enter
  }

  async function follow(delay) {
    typing.abort();
    const signal = AbortSignal.any([dialog.signal, (typing = new AbortController()).signal]);
    if (state.sum) return;

    state.plan = state.first;
    draw();
    await pause(delay);
    if (!signal.aborted && !preview) await makePlan(changes(), signal);
  }

  const finishEmpty = () => dialog.finish(`No link will ${will}. ${omissions(state.plan)}`);

  async function work() {
    const wanted = changes();
    const shown = state.plan;
    typing.abort();
    if (same(state.sum?.changes, wanted)) return act(); // it resumes after an error

    await check?.();
    await makePlan(wanted, dialog.signal);
    const { plan } = state;
    if (preview && !same(shown?.changes, wanted)) return false;
    if (plan.count > 0 && !isCovered(plan, shown)) {
      throw new Error(`${difference(plan, shown)}. Nothing has changed yet: check them, and confirm again.`);
    }

    state.sum = { changes: wanted };
    return plan.count > 0 ? act() : finishEmpty();
  }

  async function act() {
    const { sum, plan } = state;
    const soFar = () => `${did} at least ${count(sum.count)} of ${plural(plan.count, "link")}`;
    let complete = false;
    try {
      const body = { ...conditions(), ...sum.changes, ...await before?.(dialog, plan) };
      await runSteps(path, body, sum, { signal: dialog.signal, progress: () => dialog.report(`${soFar()}…`) });
      complete = !sum.cursor;
    } catch (error) {
      if (sum.cursor) dialog.report(`${soFar()}. Try again to continue.`);
      throw error;
    } finally {
      if (dialog.signal.aborted) done(complete, sum.count);
      else dialog.signal.onabort = () => done(complete, sum.count);
    }
    if (!complete) return toast(`Stopped. ${soFar()}`);

    // A retry does not count what a lost attempt has changed. Browsers and proxies retry too, so only the plan can tell.
    const planned = plan.count + plan.failed - sum.failed;
    const doubt = sum.count < planned ? `, except any that changed meanwhile. An answer may have been lost: the node confirmed only ${count(sum.count)}` : "";
    const result = `${did} ${plural(Math.max(sum.count, planned), "link")}${doubt}`;
    return doubt || omissions(sum) ? dialog.finish(`${result}. ${omissions(sum)}`) : toast(result);
  }

  ask({ ...rest, title: title(amount), body: [named, rest.body], prepare, work });
}

// difference says why the user must confirm again. The shown plan may predate what the user has entered.
function difference(plan, shown) {
  if (!shown) return `kgs has now counted ${plural(plan.count, "link")}`;
  if (!same(plan.changes, shown.changes)) return `With what you entered, ${plural(plan.count, "link")} would change`;
  return plan.count > shown.count ? "More links match now" : "These are not the same links as before";
}

// isCovered reports whether the user has seen a plan. One with more links than names may have shrunk, because among
// so many links, some always expire or go.
function isCovered(plan, shown) {
  if (shown?.count > shown?.keys.length) return plan.count <= shown.count;
  return plan.count === shown?.count && same(plan.keys, shown.keys);
}
