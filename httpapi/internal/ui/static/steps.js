// Actions on many links, which the API carries out in steps.
import { call } from "./api.js";
import { scope, withParams } from "./domain-names.js";
import { plural } from "./format.js";

export const deletePath = "v1/links/bulk/delete";

const conditions = ["keys", "search", "state", "owner", "tags", "created_since", "created_before"];

// runSteps repeats a request until it has no cursor, and adds up the answers in sum. Given the same sum again, it
// resumes. The signal stops it between two steps, so that the sum is complete.
export async function runSteps(path, { domain, ...body }, sum, { signal, background, progress }) {
  path = withParams(path, scope(body.keys ? "" : domain)); // keys name their domains
  if (path.startsWith("v1/links") && !conditions.some((name) => name in body)) body.all = true;
  do {
    const step = await call("POST", path, { ...body, cursor: sum.cursor }, { harmless: body.dry_run, background });
    for (const name of ["count", "skipped", "skipped_no_owner", "failed", "already_moved"]) sum[name] = (sum[name] ?? 0) + (step[name] ?? 0);
    for (const name of ["failure", "failures", "examples", "keys"]) sum[name] ??= step[name];
    if (step.newest) sum.newest = Math.max(sum.newest ?? 0, Date.parse(step.newest));
    sum.cursor = step.next_cursor ?? undefined;
    if (sum.cursor) progress?.(sum);
  } while (sum.cursor && !signal.aborted);
}

// dryRun returns the sum that a request would have. Its keys name the first links.
export async function dryRun(path, body, options) {
  const sum = {};
  await runSteps(path, { ...body, dry_run: true }, sum, options);
  options.signal.throwIfAborted();
  return { ...sum, keys: sum.keys ?? [] };
}

export const leftOut = ({ skipped, skipped_no_owner: ownerless, failed, failure, already_moved: moved }) => [
  moved && `Left out: ${plural(moved, "link")} with the new beginning.`,
  skipped && `Left out: ${plural(skipped, "link")} of other owners${ownerless ? " or without an owner" : ""}.`,
  failed && `${plural(failed, "link")} cannot be changed, such as ${failure.replace(/expires_at must .*/, "it would expire before it is active")}.`,
].filter(Boolean).join(" ");
