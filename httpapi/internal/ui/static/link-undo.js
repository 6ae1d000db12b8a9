// The way back from a deletion. The cluster keeps only the key of a deleted link, so the page copies the links first.
import { $, button, h, icon, render } from "./dom.js";
import { idOf } from "./domain-names.js";
import { saveLinks } from "./export.js";
import { count, plural } from "./format.js";
import { busy } from "./forms.js";
import { Run } from "./import-run.js";
import { readAll } from "./link-pages.js";
import { names } from "./link-parts.js";
import { toast } from "./notify.js";
import { refresh } from "./router.js";
import { may } from "./session.js";
import { hold, mayDiscard, release } from "./unsaved.js";

export const mostCopied = 100_000; // links; the page holds them in memory

// The state: the deletions, the latest first. Each has an id, its links, a verb, and perhaps an error and the run of
// its Undo, which the next click resumes after an error.
let deletions = [];
let serial = 0;

// pendingUndos returns how many deleted links of a domain the page holds.
export const pendingUndos = (domain) => deletions.flatMap(({ links }) => links).filter((link) => (link.domain ?? "default") === domain).length;

export const undoHint = () => (may("admin")
  ? h("p", {}, "You can undo this until you leave the page. The total of visits comes back, but not their days, countries and referrers.")
  : h("p", { className: "notice" }, "You cannot undo this: only an admin can put links back, from a file that you can download until you leave the page."));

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
    for await (const links of readAll(this.#filter, { signal, report })) {
      for (const link of links) if (!link.read_only) this.#links.set(idOf(link), link);
      if (this.size > mostCopied) break;
    }
    hold(this, "Links are being deleted, and the page has their only copy.");
  }

  // offer shows the panel for the links that are gone, and returns whether there are any. deleted is the node's
  // count, if the deletion is complete.
  async offer(deleted) {
    const left = [0, deleted].includes(this.size) ? [] : await Array.fromAsync(readAll(this.#filter, {})).catch(() => null);
    for (const link of left?.flat() ?? []) this.#links.delete(idOf(link));
    release(this);
    if (this.size === 0) return false;

    const error = deleted > this.size && `The page has no copy of ${plural(deleted - this.size, "more link")} that began to match during the deletion.`;
    const deletion = { id: ++serial, links: [...this.#links.values()], verb: left ? "Deleted" : "Possibly deleted", error };
    hold(deletion, `The copy of ${plural(this.size, "deleted link")} was not downloaded: ${names([...this.#links.keys()])}. The cluster has only their keys.`);
    deletions.unshift(deletion);
    draw();
    return true;
  }
}

const draw = () => render($("deleted"), deletions.map(panel));

function panel(deletion) {
  const { id, links, verb, run, isRunning, error } = deletion;
  const amount = plural(links.length, "link");
  function onsubmit(event) {
    event.preventDefault();
    busy(event.currentTarget, () => undo(deletion));
  }
  function download() {
    saveLinks("deleted-links", links);
    release(deletion);
  }
  async function close() {
    if (await mayDiscard(deletion)) remove(deletion);
  }

  return h("li", { className: "panel", "data-key": id }, h("form", { onsubmit },
    h("p", { className: "bar-line" }, h("strong", {}, `${verb} ${amount}`),
      h("span", { className: "dim", role: "status" }, isRunning ? `Putting back: ${count(run.done)} of ${amount}…` : names(links.map(idOf))),
      h("span", { className: "acts" },
        may("admin") && h("button", { className: "small", ariaDisabled: isRunning && "true" }, icon("back"), "Undo"),
        button({ className: "small", onclick: download }, icon("download"), "Download")),
      button({ className: "plain close", ariaLabel: `Discard the copy of ${amount}`, title: "Close", onclick: close }, icon("close"))),
    !may("admin") && h("p", { className: "dim" }, "To put them back, an admin imports the download with “Put back deleted links”."),
    h("p", { className: "fault", role: "alert", hidden: !error }, error)));
}

function remove(deletion) {
  release(deletion);
  deletions = deletions.filter((other) => other !== deletion);
  $("links-title").focus({ preventScroll: true });
  draw();
}

// undo keeps the links that the node refuses, so that the user can try again.
async function undo(deletion) {
  const { links, run = new Run(links.map((link) => ({ link: restoreRequest(link) }))) } = deletion;
  Object.assign(deletion, { run, isRunning: true, error: null });
  try {
    await run.resume({ signal: new AbortController().signal, progress: draw });
    toast(`Put back ${plural(run.total - run.refused.size, "link")}`);
    const [error] = run.refused.values();
    Object.assign(deletion, { links: links.filter((_, i) => run.refused.has(i)), verb: "Did not put back", run: undefined, error });
  } catch (error) {
    deletion.error = `${error.message.replace(/\.?$/, ".")} Press Undo to continue.`;
  }

  deletion.isRunning = false;
  if (deletion.links.length === 0) remove(deletion);
  draw();
  refresh();
}

const settings = ["url", "domain", "title", "tags", "redirect", "expires_at", "not_before", "max_visits", "paused", "forward_query", "rules", "password_hash"];
const past = ["created_at", "updated_at", "created_by", "updated_by", "visits", "total_visits"];

const pick = (link, fields) => Object.fromEntries(fields.map((name) => [name, link[name]]));

const restoreRequest = (link) => ({
  ...pick(link, settings),
  alias: link.key,
  history: { ...pick(link, past), owner: link.owner ?? "", generated: !link.alias, restore: true },
});
