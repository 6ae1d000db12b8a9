// Waiting for the visits that the cluster has yet to count. Only downloads do that, because it costs the cluster writes.
import { get } from "./api.js";
import { withParams } from "./domain-names.js";

const longestWait = 4 * 60_000; // ms; a node gives up after three minutes, but a proxy could repeat its answer

// waitForVisits resolves once reports and lists include the visits that are in the log now.
export async function waitForVisits({ signal, report } = {}) {
  const deadline = performance.now() + longestWait;
  let cursor = null;
  do {
    if (performance.now() > deadline) throw new Error("The cluster has not counted the latest visits in time.");
    ({ next_cursor: cursor } = await get(withParams("v1/visits/wait", cursor ? { cursor } : {}), { signal }));
    if (cursor) report?.("Counting the latest visits…");
  } while (cursor);
}
