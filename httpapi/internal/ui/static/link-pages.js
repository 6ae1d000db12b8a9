// Reading the list of links, page by page.
import { get } from "./api.js";
import { idOf, scope } from "./domain-names.js";
import { readLevel } from "./health.js";

export const pageSize = 50;

// listPath returns the request for a filter and further parameters. It leaves out empty ones.
export function listPath({ tags = [], ...filter }, more) {
  const params = [...Object.entries({ ...filter, ...scope(filter.domain), ...more, ...readLevel() }), ...tags.map((tag) => ["tag", tag])];
  return `v1/links?${new URLSearchParams(params.filter(([, value]) => value))}`;
}

// firstPage returns {links, next, total, exact, order}. If the cluster cannot sort yet, the order is "key", and
// obstacle is the error that says why.
export async function firstPage(filter, order, options) {
  try {
    return await readPage(filter, order, null, options);
  } catch (obstacle) {
    if (order === "key" || !["upgrade_pending", "index_building"].includes(obstacle.code)) throw obstacle;
    return { ...await readPage(filter, "key", null, options), obstacle };
  }
}

// readPage returns the page at a cursor. A search can get short or empty answers before the last one, so it
// reads on, and passes what it has so far to partial.
export async function readPage(filter, order, cursor, { signal, partial }) {
  const found = new Map(); // by key, because a link can move between two requests
  const page = { order, next: cursor };
  for (;;) {
    const include = `${page.next ? "" : "total,"}${order === "visits" ? "visits" : "people"}`;
    const answer = await get(listPath(filter, { order, include, limit: pageSize - found.size, cursor: page.next }), { signal });
    if (!page.next) Object.assign(page, { total: answer.total, exact: answer.total_exact });
    for (const link of answer.links) found.set(idOf(link), link);
    Object.assign(page, { links: [...found.values()], next: answer.next_cursor });
    if (!page.next && !cursor) return { ...page, total: found.size, exact: true };
    if (!page.next || found.size >= pageSize) return page;
    partial(page.links);
  }
}
