// The links whose key is the word in the search box. A search through many links can take a minute to reach them.
import { get } from "./api.js";
import { $, h, render } from "./dom.js";
import { idOf } from "./domain-names.js";
import { listPath } from "./link-pages.js";
import { nameOf } from "./link-parts.js";

const likeKey = /^[\w-]([\w.-]{0,62}[\w-])?$/;
const mostShown = 5; // each domain can have one

// findExact returns nothing after an error, because the search reports errors itself.
export async function findExact(filter, signal) {
  if (!likeKey.test(filter.search ?? "")) return [];
  const path = listPath(filter, { key: filter.search, limit: mostShown });
  return get(path, { signal, background: true }).then((page) => page.links, () => []);
}

// The list prints a key as /key, so a search for /blog can mean the key blog, or a path in a URL.
export const isLikePrintedKey = (search = "") => search.startsWith("/") && likeKey.test(search.slice(1));

// resolveSlash returns the filter without the search's leading slash, unless no link has that key. The search
// without the slash still finds the paths, so it is also the safe choice after an error.
export async function resolveSlash(filter, signal) {
  const key = filter.search.slice(1);
  const wider = { ...filter, search: key };
  const path = listPath(wider, { key, limit: 1 });
  return get(path, { signal, background: true }).then((page) => (page.links.length ? wider : filter), () => wider);
}

export function drawExact(links) {
  render($("links-exact"), links.map((link) => h("p", { "data-key": idOf(link) },
    "Exact key: ", h("a", { href: `#links/${idOf(link)}` }, idOf(link)), " ", h("bdi", { className: "dim" }, nameOf(link)))));
}
