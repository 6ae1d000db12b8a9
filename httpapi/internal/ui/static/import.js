// The dialog that imports links from a file.
import { call, jsonLines } from "./api.js";
import { csvLine, markText } from "./csv.js";
import { ask } from "./dialog.js";
import { button, h, icon, put, render } from "./dom.js";
import { offerDomains } from "./domain-names.js";
import { count, plural } from "./format.js";
import { readFile } from "./import-file.js";
import { problem } from "./problem.js";
import { download } from "./save.js";

const batchSize = 500;
const mostShown = 5; // rejected rows

// importLinks calls done whenever it may have created links.
export function importLinks(done) {
  const file = h("input", { type: "file", name: "file" });
  const keep = h("input", { type: "checkbox", name: "keep", checked: true });
  const keepDomains = h("input", { type: "checkbox", name: "keep-domains", checked: true });
  const domainsOption = h("label", { className: "check", hidden: true }, keepDomains, "Keep the domains in the file");
  const domain = h("select", { name: "domain" });
  const domainField = h("label", { className: "field" }, "Domain", domain, h("small", {}, "Links go here unless they keep a domain from the file."));
  offerDomains(domainField);
  const preview = h("p", { role: "status" });
  const body = h("div", { className: "stack" },
    h("label", { className: "field" }, "File", file,
      h("small", {}, "One URL per line, an export of kgs, or CSV with a header such as url, alias, title, tags.")),
    domainField, h("label", { className: "check" }, keep, "Keep the keys and aliases in the file"), domainsOption, preview);
  let reading = null; // a promise of the file's rows
  file.onchange = file.oncancel = async () => { // choosing a corrected file of the same name counts as cancel
    const chosen = (reading = file.files[0] && readFile(file.files[0]));
    const text = await chosen?.then(describe, (error) => error.message);
    const { rows = [] } = await chosen?.catch(() => {}) ?? {};
    if (chosen !== reading) return;
    put(preview, text ?? "");
    domainsOption.hidden = !rows.some((row) => row.link?.domain);
  };
  ask({
    title: "Import links",
    body,
    action: "Import",
    async work(dialog) {
      if (!reading) throw new Error("Choose a file.");
      put(preview, "");
      const { rows } = await reading;
      const { created, existing, rejected } = await send(rows.map(inDomain(domain.value, keepDomains.checked)), keep.checked, dialog).finally(done);
      render(body, rejected.length > 0 && rejections(rejected.sort((a, b) => a.line - b.line)));
      return dialog.finish([
        `Imported ${plural(created, "link")}.`, existing && `${count(existing)} existed before.`, rejected.length && `Rejected ${plural(rejected.length, "row")}.`,
      ].filter(Boolean).join(" "));
    },
  });
}

// The default domain stays unnamed, so that a row has the same idempotency key after a domain was added.
const inDomain = (chosen, keep) => (row) =>
  ({ ...row, link: row.link && { ...row.link, domain: (keep && row.link.domain) || (chosen !== "default" && chosen) || undefined } });

const describe = ({ rows, ignored }) => `The file has ${plural(rows.length, "row")}.${ignored.length ? ` Ignored columns: ${ignored.join(", ")}.` : ""}`;

async function send(rows, keepAliases, { signal, report }) {
  const result = { created: 0, existing: 0, rejected: rows.filter((row) => !row.link) };
  const valid = rows.filter((row) => row.link);
  const keyOf = rowKeys();
  for (let at = 0; at < valid.length && !signal.aborted; at += batchSize) {
    report(`${count(at)} of ${plural(valid.length, "row")} done. If the import stops, run it again: no row is imported twice.`);
    const batch = valid.slice(at, at + batchSize);
    const lines = batch.map(({ link: { alias, ...link } }) => (alias && keepAliases ? { ...link, alias } : { ...link, idempotency_key: keyOf(link) }));
    const answers = await call("POST", "v1/links/batch", lines, { format: jsonLines });
    batch.forEach((row, i) => tally(result, row, answers[i]));
  }
  return result;
}

function tally(result, row, answer) {
  if (answer.status >= 500 || answer.status === 429) throw problem(answer); // not the fault of the row
  if (answer.replay === "deleted") result.rejected.push({ ...row, reason: "The row was imported in the last 24 hours, and its link was deleted since" });
  else if (answer.replay || answer.link) result.existing++;
  else if (answer.code) result.rejected.push({ ...row, reason: problem(answer).message });
  else result.created++;
}

// rowKeys returns a function that derives an idempotency key from a row and the number of equal rows before it.
// The hash is FNV-1a, because crypto.subtle needs https.
function rowKeys() {
  const seen = new Map();
  return (link) => {
    let hash = 0xcbf29ce484222325n;
    for (const byte of new TextEncoder().encode(JSON.stringify(link))) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
    seen.set(hash, (seen.get(hash) ?? 0) + 1);
    return `page-${hash.toString(36)}-${seen.get(hash)}`;
  };
}

function rejections(rows) {
  const lines = () => rows.map(({ line, link, reason }) => csvLine([line, link?.url ?? "", reason].map(String).map(markText)));
  return [
    h("ul", { className: "rejected" }, rows.slice(0, mostShown).map(({ line, reason }) => h("li", {}, h("strong", {}, `Line ${line}. `), reason))),
    button({ className: "small", onclick: () => download("rejected.csv", ["line,url,reason\n", ...lines()]) }, icon("download"), "Download all reasons"),
  ];
}
