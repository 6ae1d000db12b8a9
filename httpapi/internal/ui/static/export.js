// Exporting links in the formats of `kgs links export` and its --spreadsheet, and with the visits that the list shows.
import { csvLine, joinTags, markText, markURL } from "./csv.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { hasOtherDomains, learnDomains } from "./domain-names.js";
import { count, plural } from "./format.js";
import { readAll } from "./link-pages.js";
import { toast } from "./notify.js";
import { download, downloadCSV } from "./save.js";
import { waitForVisits } from "./visits-wait.js";

const mostLinks = 1_000_000; // the browser holds the file until it is complete

export const exportColumns = ["key", "url", "short_url", "alias", "title", "tags", "redirect",
  "created_at", "updated_at", "expires_at", "not_before", "max_visits", "visits", "owner", "forward_query", "rules", "has_password", "password_hash"];

const cells = {
  key: (key) => `'${key}`, // or a spreadsheet would take 00123 for a number
  url: markURL, title: markText, owner: markText, created_by: markText, updated_by: markText, tags: (tags) => markText(joinTags(tags)), visits: (n) => String(n || ""),
  rules: (rules) => JSON.stringify(rules).replaceAll(";", "\\u003b"),
};

const cell = (link, name) => (name in link || name === "version" ? (cells[name] ?? String)(link[name] ?? 0) : "");

const formats = (columns) => ({
  csv: { save: downloadCSV, header: csvLine(columns), line: (link) => csvLine(columns.map((name) => cell(link, name))) },
  jsonl: { save: download, header: "", line: (link) => `${JSON.stringify(Object.fromEntries(columns.map((name) => [name, link[name]])))}\n` },
});

const allColumns = (withDomain) => [...exportColumns, ...(withDomain ? ["domain"] : []), "total_visits", "created_by", "updated_by", "paused", "people_visits"];

// saveLinks downloads links that the page holds, as CSV. Their domain may no longer exist.
export function saveLinks(name, links) {
  const { save, header, line } = formats(allColumns(links.some((link) => link.domain))).csv;
  save(`${name}.csv`, [header, links.map(line).join("")]);
}

// exportLinks takes a filter as readAll does, and its links in words.
export function exportLinks(filter, amount) {
  const select = h("select", { name: "format" }, h("option", { value: "csv" }, "CSV, for spreadsheets"), h("option", { value: "jsonl" }, "JSON lines, for scripts"));
  ask({
    title: `Export ${amount}`,
    body: h("label", { className: "field" }, "Format", select, h("small", {}, "An import creates the same links from either, with the same keys.")),
    action: "Export",
    work: (dialog) => write(filter, select.value, dialog),
  });
}

async function write(filter, format, { signal, report, finish }) {
  await learnDomains({ signal }); // one may be new
  const columns = allColumns(hasOtherDomains());
  if (format === "csv") columns.push("version"); // with it, the edited file undoes no later edit
  const { save, header, line } = formats(columns)[format];
  const uncounted = await waitForVisits({ signal, report }).catch((error) => error); // the links matter more than their visits
  signal.throwIfAborted();

  const parts = [header];
  let read = 0;
  let withoutHash = 0;
  for await (const links of readAll(filter, { signal, report })) {
    read += links.length;
    if (read > mostLinks) throw new Error(`The page exports up to ${count(mostLinks)} links. Filter the list, or run “kgs links export”.`);

    parts.push(new Blob([links.map(line).join("")]));
    withoutHash += links.filter((link) => link.has_password && !link.password_hash).length;
  }

  save(`links.${format}`, parts);
  const caveats = [
    uncounted && `Their visits may be short: ${uncounted.message}`,
    withoutHash && `An import will refuse the ${count(withoutHash)} whose password only the owner, an editor or an admin can export.`,
  ].filter(Boolean);
  if (caveats.length > 0) return finish(`Exported ${plural(read, "link")}. ${caveats.join(" ")}`);
  toast(`Exported ${plural(read, "link")}`);
}
