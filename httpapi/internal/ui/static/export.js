// Exporting links in the formats of `kgs links export`.
import { getIndexed } from "./api.js";
import { csvLine, joinTags, markText, markURL } from "./csv.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { hasOtherDomains, learnDomains } from "./domain-names.js";
import { count, plural } from "./format.js";
import { listPath } from "./link-pages.js";
import { toast } from "./notify.js";
import { download } from "./save.js";

const mostLinks = 1_000_000; // the browser holds the file until it is complete
const byteOrderMark = "\ufeff"; // without it, Excel reads a file in the code page of Windows

export const exportColumns = ["key", "url", "short_url", "alias", "title", "tags", "redirect",
  "created_at", "updated_at", "expires_at", "not_before", "max_visits", "visits", "owner", "forward_query", "rules", "has_password", "password_hash"];

const cells = {
  url: markURL, title: markText, owner: markText, created_by: markText, updated_by: markText, tags: (tags) => markText(joinTags(tags)), visits: (n) => String(n || ""),
  rules: (rules) => JSON.stringify(rules).replaceAll(";", "\\u003b"),
};

const formats = (columns) => ({
  csv: { header: byteOrderMark + csvLine(columns), line: (link) => csvLine(columns.map((name) => (name in link ? (cells[name] ?? String)(link[name]) : ""))) },
  jsonl: { header: "", line: (link) => `${JSON.stringify(Object.fromEntries(columns.map((name) => [name, link[name]])))}\n` },
});

export function exportLinks(filter) {
  const select = h("select", { name: "format" }, h("option", { value: "csv" }, "CSV, for spreadsheets"), h("option", { value: "jsonl" }, "JSON lines, for scripts"));
  ask({
    title: Object.keys(filter).length ? "Export the matching links" : "Export all links",
    body: h("label", { className: "field" }, "Format", select, h("small", {}, "An import creates the same links from either, with the same keys.")),
    action: "Export",
    work: (dialog) => write(filter, select.value, dialog),
  });
}

async function write(filter, format, { signal, report, finish }) {
  await learnDomains({ signal }); // one may be new
  const { header, line } = formats([...exportColumns, ...(hasOtherDomains() ? ["domain"] : []), "total_visits", "created_by", "updated_by", "paused"])[format];
  const parts = [header];
  let cursor = null;
  let read = 0;
  let withoutHash = 0;
  do {
    if (read >= mostLinks) throw new Error(`The page exports up to ${count(mostLinks)} links. Filter the list, or run “kgs links export”.`);
    const page = await getIndexed(listPath(filter, { limit: 1000, cursor, include: "visits,password_hashes" }), { signal, building: (percent) => report(`Preparing: ${percent} %`) });
    parts.push(new Blob([page.links.map(line).join("")]));
    read += page.links.length;
    withoutHash += page.links.filter((link) => link.has_password && !link.password_hash).length;
    cursor = page.next_cursor;
    report(`Read ${plural(read, "link")}…`);
  } while (cursor);
  download(`links.${format}`, parts);
  if (withoutHash) return finish(`Exported ${plural(read, "link")}. An import will refuse the ${count(withoutHash)} whose password only the owner, an editor or an admin can export.`);
  toast(`Exported ${plural(read, "link")}`);
}
