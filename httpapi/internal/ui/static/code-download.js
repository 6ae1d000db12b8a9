// Downloading the codes of a batch, in the formats of "kgs codes list".
import { get } from "./api.js";
import { groupField, groupSize, grouped, spreadsheetWarning } from "./code-groups.js";
import { csvLine, markText } from "./csv.js";
import { ask } from "./dialog.js";
import { h } from "./dom.js";
import { withParams } from "./domain-names.js";
import { plural } from "./format.js";
import { toast } from "./notify.js";
import { download, downloadCSV } from "./save.js";

const pageSize = 10_000;

const formats = {
  csv: {
    save: downloadCSV,
    header: csvLine(["code", "take", "label", "state", "uses_left", "issued_at", "expires_at"]),
    line: ({ code, take, label = "", state, uses_left: usesLeft, issued_at: issuedAt = "", expires_at: expiresAt = "" }) =>
      csvLine([markText(code), take, markText(label), state, String(usesLeft), issuedAt, expiresAt]),
  },
  txt: { save: download, header: "", line: ({ code }) => `${code}\n` },
};

export function downloadBatch(keyspace, take) {
  const format = h("select", { name: "format" },
    h("option", { value: "csv" }, "CSV, with the state of each code"),
    h("option", { value: "txt" }, "Text, only the codes"));
  const group = groupField();

  ask({
    title: `Download the ${plural(take.codes.issued, "code")} of batch ${take.id}`,
    body: [h("label", { className: "field" }, "Format", format), group, h("p", {}, "Whoever has the file can redeem the valid codes.")],
    action: "Download",
    work: (dialog) => write(keyspace, take.id, format.value, groupSize(group), dialog),
  });
}

// write saves the file only once it is complete. A batch has at most 100,000 codes, so it fits into memory.
async function write(keyspace, take, format, size, { signal, report, finish }) {
  const space = await get(`v1/keyspaces/${keyspace}`, { signal });

  const codes = [];
  let cursor = null;
  do {
    const params = { take, limit: pageSize, ...(cursor && { cursor }) };
    const page = await get(withParams(`v1/keyspaces/${keyspace}/codes`, params), { signal });
    codes.push(...page.codes.map((item) => (size ? { ...item, code: grouped(item.code, space, size) } : item)));
    cursor = page.next_cursor;
    report(`Read ${plural(codes.length, "code")}…`);
  } while (cursor);

  const { save, header, line } = formats[format];
  save(`codes-${keyspace}-${take}.${format}`, [header, codes.map(line).join("")]);

  const done = `Downloaded ${plural(codes.length, "code")}`;
  const warning = spreadsheetWarning(codes.map(({ code }) => code));
  return warning ? finish(`${done}, but ${warning}.`) : toast(done);
}
