// Actions on many links, which the API carries out in steps.
import { call } from "./api.js";
import { scope, withParams } from "./domain-names.js";
import { plural } from "./format.js";
import { toast } from "./notify.js";

// runSteps repeats a request until it has no cursor, and adds up the answers in sum. Given the same sum again, it
// resumes. The signal stops it between two steps, so that the sum is complete.
export async function runSteps(path, { domain, ...body }, sum, { signal, progress }) {
  path = withParams(path, scope(domain));
  do {
    const step = await call("POST", path, { ...body, cursor: sum.cursor });
    for (const name of ["count", "skipped", "failed", "already_moved"]) sum[name] = (sum[name] ?? 0) + (step[name] ?? 0);
    for (const name of ["failure", "failures", "examples"]) sum[name] ??= step[name];
    sum.undercounted ||= step.undercounted;
    if (step.newest) sum.newest = Math.max(sum.newest ?? 0, Date.parse(step.newest));
    sum.cursor = step.next_cursor ?? undefined;
    progress();
  } while (sum.cursor && !signal.aborted);
}

// inSteps returns the work of a dialog that posts request() to path. After an error, the next submit resumes.
// Once the dialog is closed and the work has stopped, done learns whether the action is complete, and the sum of its steps.
export function inSteps({ path, request, verb, done }) {
  let sum = {};
  return async (dialog) => {
    const body = request();
    if (sum.of !== JSON.stringify(body)) sum = { of: JSON.stringify(body) };
    const result = () => `${verb} ${sum.undercounted ? "at least " : ""}${plural(sum.count, "link")}`;
    let complete = false;
    try {
      await runSteps(path, body, sum, { signal: dialog.signal, progress: () => dialog.report(`${result()} so far…`) });
      complete = !sum.cursor;
    } catch (error) {
      sum.undercounted ||= error.status === 0 || error.status >= 500;
      if (sum.cursor) dialog.report(`${result()} so far. Try again to continue.`);
      throw error;
    } finally {
      if (dialog.signal.aborted) done(complete, sum);
      else dialog.signal.onabort = () => done(complete, sum);
    }
    if (!dialog.signal.aborted && (sum.skipped || sum.failed)) return dialog.finish(`${result()}. ${leftOut(sum)}`);
    toast(complete ? result() : `Stopped. ${result()}`);
  };
}

export const leftOut = ({ skipped, failed, failure }) => [
  skipped && `Left out: ${plural(skipped, "link")} of other owners.`,
  failed && `${plural(failed, "link")} could not be changed, such as ${failure.replace(/expires_at must .*/, "it would expire before it is active")}.`,
].filter(Boolean).join(" ");
