// The way back from a deletion. The cluster keeps only the key of a deleted link, so the page copies the links first.
import { $, button, h, icon, put } from "./dom.js";
import { idOf } from "./domain-names.js";
import { saveLinks } from "./export.js";
import { count, plural } from "./format.js";
import { fault } from "./forms.js";
import { Run } from "./import-run.js";
import { readAll } from "./link-pages.js";
import { toast } from "./notify.js";
import { refresh } from "./router.js";
import { may, mayChange } from "./session.js";

export const mostCopied = 100_000; // links; the page holds them in memory

export const mostNamed = 20;

// names lists the first ids of total links.
export function names(ids, total = ids.length) {
  const shown = ids.slice(0, mostNamed);
  return shown.join(", ") + (total > shown.length ? ` and ${count(total - shown.length)} more` : "");
}

export const undoHint = () => (may("admin")
  ? "You can undo this until you leave the page. The total of visits comes back, but not their days, countries and referrers."
  : "Only an admin can put links back. You can download a file for that until you leave the page.");

// readOwn returns the first links that match a filter and that the token may delete.
export async function readOwn(filter, most, options) {
  const found = [];
  for await (const links of readAll(filter, options)) {
    found.push(...links.filter(mayChange));
    if (found.length >= most) break;
  }
  return found;
}

// A Copy holds the links that match a filter while they are deleted.
export class Copy {
  #filter;
  #links = new Map(); // by id

  constructor(filter) {
    this.#filter = filter;
  }

  get size() { return this.#links.size; }

  // read must precede each attempt to delete. It keeps the links that an earlier attempt has deleted.
  async read({ signal, report }) {
    for (const link of await readOwn(this.#filter, mostCopied, { signal, report })) this.#links.set(idOf(link), link);
  }

  // offer shows the panel for the links that are gone, and returns it. deleted is their number, if that is known.
  async offer(deleted) {
    if (this.size === 0) return null;

    const left = deleted === this.size ? [] : await readOwn(this.#filter, Infinity, {}).catch(() => null);
    for (const link of left ?? []) this.#links.delete(idOf(link));
    if (this.size === 0) return null;

    const el = panel([...this.#links.values()], left ? "Deleted" : "Possibly deleted");
    if (deleted > this.size) fault(el, new Error(`The page has no copy of ${plural(deleted - this.size, "more link")} that began to match during the deletion.`));
    $("deleted").prepend(el);
    return el;
  }
}

function panel(links, verb) {
  const amount = plural(links.length, "link");
  const status = h("span", { className: "dim", role: "status" }, names(links.map(idOf)));
  let run = null; // the next click resumes it after an error

  function close() {
    $("links-title").focus({ preventScroll: true });
    el.remove();
  }

  async function undo({ currentTarget: control }) {
    if (control.ariaDisabled) return;
    control.ariaDisabled = "true";
    fault(el, null);

    run ??= new Run(links.map((link) => ({ link: restoreRequest(link) })));
    try {
      await run.resume({ signal: new AbortController().signal, progress: () => put(status, `Putting back: ${count(run.done)} of ${amount}…`) });
      conclude();
    } catch (error) {
      fault(el, new Error(`${error.message.replace(/\.?$/, ".")} Press Undo to continue.`));
    }
    control.ariaDisabled = null;
    refresh();
  }

  function conclude() {
    const { refused, total } = run;
    run = null;
    toast(`Put back ${plural(total - refused.size, "link")}`);
    if (refused.size === 0) return close();

    const [reason] = refused.values();
    put(status, `Not put back: ${names(Array.from(refused.keys(), (i) => idOf(links[i])))}`);
    fault(el, new Error(reason));
  }

  const el = h("li", { className: "panel" },
    h("p", { className: "bar-line" }, h("strong", {}, `${verb} ${amount}`), status,
      h("span", { className: "acts" },
        may("admin") && button({ className: "small", onclick: undo }, icon("back"), "Undo"),
        button({ className: "small", onclick: () => saveLinks("deleted-links", links) }, icon("download"), "Download")),
      button({ className: "plain close", ariaLabel: `Discard the copy of ${amount}`, title: "Close", onclick: close }, icon("close"))),
    !may("admin") && h("p", { className: "dim" }, "To put them back, an admin imports the download with “Put back deleted links”."),
    h("p", { className: "fault", role: "alert", hidden: true }));
  return el;
}

const settings = ["url", "domain", "title", "tags", "redirect", "expires_at", "not_before", "max_visits", "paused", "forward_query", "rules", "password_hash"];
const past = ["created_at", "updated_at", "created_by", "updated_by", "visits", "total_visits"];

const pick = (link, fields) => Object.fromEntries(fields.map((name) => [name, link[name]]));

const restoreRequest = (link) => ({
  ...pick(link, settings),
  alias: link.key,
  history: { ...pick(link, past), owner: link.owner ?? "", generated: !link.alias, restore: true },
});
