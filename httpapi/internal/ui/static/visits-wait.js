// Waiting for the visits that the cluster has yet to count. Only downloads do that, because it costs the cluster writes.
import { get } from "./api.js";
import { withParams } from "./domain-names.js";

// waitForVisits resolves once reports and lists include the visits that are in the log now.
export async function waitForVisits({ signal, report } = {}) {
  let cursor = null;
  do {
    ({ next_cursor: cursor } = await get(withParams("v1/visits/wait", cursor ? { cursor } : {}), { signal }));
    if (cursor) report?.("Counting the latest visits…");
  } while (cursor);
}
