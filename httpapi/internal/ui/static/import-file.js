// Reading links from a list of URLs, CSV with a header, or JSON lines. `kgs links import` knows more formats.
import { csvRows, splitTags, unmarkText, unmarkURL } from "./csv.js";
import { exportColumns } from "./export.js";
import { withScheme } from "./link-fields.js";
import { mistake } from "./problem.js";
import { isMangled, truthOf } from "./spreadsheet.js";

const mostMegabytes = 32;
const mostTitleLines = 20; // above the header
const useCommand = "“kgs links import” reads larger files and more formats.";

// The names that the column of each field can have. The first one that a file has wins.
const columnNames = {
  url: ["longurl", "originalurl", "destinationurl", "destination", "target", "url", "link"],
  alias: ["key", "alias", "shortcode", "keyword", "slashtag", "slug", "address"],
  domain: ["domain"],
  custom: ["customlink"],
  short: ["shorturl", "shortlink", "bitlink", "link"],
  title: ["title", "name"],
  tags: ["tags", "tag"],
  redirect: ["redirect"],
  expires_at: ["expiresat", "validuntil", "expirein", "expirationdate", "expires"],
  not_before: ["notbefore", "validsince", "activefrom"],
  max_visits: ["maxvisits", "clickslimit", "visitlimit"],
  visits: ["visits", "visitscount", "clicks"],
  forward_query: ["forwardquery"],
  rules: ["rules"],
  password_hash: ["passwordhash"],
  password: ["password"],
  disabled: ["isdisabled", "banned", "paused"],
  locked: ["haspassword", "secretkey"],
};

// readFile returns the names of the ignored columns, and {line, link} or {line, reason} for each row.
export async function readFile(file) {
  const text = await decode(file);
  const lines = text.split(/\r\n?|\n/).map((content, i) => ({ line: i + 1, content: content.trim() })).filter(({ content }) => content);
  if (!lines.length) throw new Error("The file is empty.");
  const first = lines[0].content;
  if (/^\{.*\}$/.test(first)) return readJSONLines(lines);
  if (!/^https?:\/\//i.test(withScheme(unquoted(first)))) return readTable(text);
  if (lines.filter(({ content }) => content === unquoted(content) && /[,;|\t]/.test(content)).length > lines.length / 2) {
    throw new Error("The file looks like a table without a header. Add a first line that names the columns, such as url,title.");
  }
  return { ignored: [], rows: lines.map(({ line, content }) => ({ line, link: { url: withScheme(unquoted(content)) } })) };
}

// Spreadsheets quote a URL that has a comma.
const unquoted = (line) => line.replace(/^"([^"]*)"$/, "$1");

async function decode(file) {
  if (file.size > mostMegabytes * 2 ** 20) throw new Error(`The file has more than ${mostMegabytes} MiB. ${useCommand}`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = { 0xfffe: "utf-16le", 0xfeff: "utf-16be" }[(bytes[0] << 8) | bytes[1]] ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error("The file is not text in UTF-8. In a spreadsheet, save it as “CSV UTF-8”.");
  }
}

function readJSONLines(lines) {
  const ignored = new Set();
  const rows = lines.map(({ line, content }) => attempt(line, () => {
    const object = JSON.parse(content);
    const columns = columnsOf(Object.keys(object));
    for (const name of columns.ignored) ignored.add(name);
    return linkOf(columns.pick(Object.values(object)));
  }));
  return { ignored: [...ignored], rows };
}

// findHeader returns the first row that names a column of URLs, and the table below it.
function findHeader(text, separator) {
  const table = csvRows(text, separator);
  try {
    for (let row; (row = table.next().value) && row.line <= mostTitleLines + 1;) {
      const isData = row.cells.some((cell) => cell.includes("://"));
      if (!isData && row.cells.some((cell) => columnNames.url.includes(normalName(cell)))) return { ...row, table };
    }
  } catch { /* the quotes do not fit this separator */ }
  return null;
}

function readTable(text) {
  const headers = [",", ";", "\t"].map((separator) => findHeader(text, separator)).filter(Boolean);
  const { cells: names = [], table } = headers.sort((a, b) => a.line - b.line)[0] ?? {};
  const { pick, ignored } = columnsOf(names);
  const own = names.includes("key") && names.includes("url"); // kgs wrote the file, so every character counts
  const rows = Array.from(table, ({ line, cells }) => attempt(line, () => {
    if (cells.length > names.length) throw new Error("The row has more cells than the header");
    const { url = "", title = "", tags = "", ...rest } = pick(own ? cells : cells.map((cell) => cell.trim().replace(/^(NULL|\\N)$/, "")));
    return linkOf({ ...rest, url: unmarkURL(url), title: unmarkText(title), tags: splitTags(unmarkText(tags), own ? ";" : /[;,|]/) });
  }));
  return { ignored, rows };
}

function attempt(line, read) {
  try {
    return { line, link: read() };
  } catch (error) {
    return { line, reason: error.message };
  }
}

const normalName = (name) => name.toLowerCase().replace(/[\s_-]/g, "");

// columnsOf returns the names that it does not know, and a function that picks the fields from the values of a row.
function columnsOf(names) {
  const normal = names.map(normalName);
  const fields = new Map(); // by column
  for (const [field, known] of Object.entries(columnNames)) {
    const at = known.map((name) => normal.indexOf(name)).find((i) => i >= 0 && !fields.has(i));
    if (at !== undefined) fields.set(at, field);
    else if (field === "url") throw new Error(`No column is called “url” or “Long URL”. ${useCommand}`);
  }
  return {
    ignored: names.filter((name, i) => name && !fields.has(i) && !exportColumns.includes(name) && !["version", "visits_left"].includes(name)),
    pick: (values) => Object.fromEntries(Array.from(fields, ([at, field]) => [field, values[at]])),
  };
}

const isSet = (value) => truthOf(value) !== false;

// linkOf refuses links that did not redirect for everybody, because the import would open them.
function linkOf(row) {
  if (isSet(row.disabled)) throw new Error("The link is disabled");
  const link = {
    url: withScheme(row.url), alias: aliasOf(row), domain: typeof row.domain === "string" && row.domain, title: row.title, tags: row.tags?.length && row.tags,
    redirect: number(row, "redirect"), max_visits: number(row, "max_visits"),
    expires_at: time(row, "expires_at"), not_before: time(row, "not_before"), forward_query: truth(row, "forward_query"),
    rules: rulesOf(row), password_hash: passwordHashOf(row),
  };
  if (link.max_visits && Number(row.visits) >= link.max_visits) throw new Error("The link has reached its visit limit");
  return Object.fromEntries(Object.entries(link).filter(([, value]) => value));
}

// Any table can have a column called rules. This also matches malformed ones, which must not be ignored.
const rulesStart = /^\s*\[?\s*\{.*\burl\b/is;

function rulesOf({ rules }) {
  const text = typeof rules === "string" ? rules : JSON.stringify(rules ?? null);
  try {
    return rulesStart.test(text) && JSON.parse(text);
  } catch {
    throw mistake("rules", "the cell is not a JSON list");
  }
}

// Kutt has a bcrypt hash in the column password.
function passwordHashOf({ password_hash: hash, password, locked }) {
  if (/^\$2[aby]\$/.test(password)) return password;
  if (truthOf(password) === undefined) throw new Error("The link has a password in plain text; “kgs links import” can import it");
  if (!hash && (isSet(password) || isSet(locked))) throw new Error("The link has a password that is not in the file");
  return hash;
}

// aliasOf prefers the short URL if a spreadsheet may have changed a key such as 00123 or dec1.
function aliasOf({ alias, custom, short }) {
  const code = String(alias ?? "").replace(/^'/, "");
  const fromURL = (custom || short)?.replace(/(?<=[^/]\/[^/]+)\/$/, "").split("/").at(-1);
  return fromURL && (!code || isMangled(code, fromURL)) ? fromURL : code;
}

function truth(row, field) {
  const value = truthOf(row[field]);
  if (value === undefined) throw mistake(field, `write “${row[field]}” as true or false`);
  return value;
}

function number(row, field) {
  if (!/^\d*$/.test(row[field] ?? "")) throw mistake(field, `“${row[field]}” is not a whole number`);
  return Number(row[field]);
}

// time accepts only ISO 8601, because 6/7/2027 is ambiguous. A time without a zone is in UTC.
function time(row, field) {
  if (!row[field]) return "";
  const [, date, minutes = "00:00", seconds = ":00", zone = "Z"] = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:[\d.]+)?(Z|[+-]\d\d:\d\d)?)?$/.exec(row[field]) ?? [];
  if (!date) throw mistake(field, `write “${row[field]}” like 2027-01-31 or 2027-01-31T12:00:00Z`);
  return `${date}T${minutes}${seconds}${zone}`;
}
