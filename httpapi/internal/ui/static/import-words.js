// The names of an import's choices and fields. The parser's messages speak of the command's flags instead.
import { labels } from "./problem.js";

export const choiceLabels = {
  format: "Format", domain: "Domain", owner: "Owner",
  keep_codes: "Keep short codes", keep_domains: "Keep domains", keep_history: "Keep dates, owners and visits", anew: "Import earlier rows again",
};

export const formats = { "": "Detect", urls: "One URL per line", csv: "CSV", jsonl: "JSON", shlink: "Shlink", yourls: "YOURLS", bitly: "Bitly" };

const capital = (text) => text.replace(/^./, (c) => c.toUpperCase());

// origin names the product that wrote a file, if there is one.
export const origin = (format) => (["urls", "csv", "jsonl"].includes(format) ? "" : ` from ${formats[format] ?? capital(format)}`);

const fieldLabels = {
  ...labels, code: "Old short code", custom_codes: "Further short codes", short_url: "Old short URL", visits: "Visits towards the limit",
  drop_query: "Drop query parameters", has_password: "Has a password", ios_url: "URL for iOS", android_url: "URL for Android",
  mobile_url: "URL for other phones", desktop_url: "URL for computers", country_urls: "URLs by country", created_at: "Created", updated_at: "Last changed",
  updated_by: "Last changed by",
};

export const fieldLabel = (name) => fieldLabels[name] ?? capital(name.replace("utm_", "UTM ").replaceAll("_", " "));

export const noCodes = `the links get new keys; if a column has their short codes, import it as ${fieldLabels.code}`;

// historyNotes are for a user who has turned the history off. The parser's notes would blame the token.
export const historyNotes = {
  no_history: "creation dates, owners and visit totals are not kept",
  no_authors: "who created and changed the links is not kept",
};

// stopWords says what to do about the columns that stop a row.
export const stopWords = (stops) => stops
  .map(({ column, may_be: meaning, field }) => `“${column}” may be ${meaning}: import “${column}” as ${field ? fieldLabel(field) : "the right field"}, or ignore it`)
  .join("; ");

// A flag's argument is quoted for a shell if it needs that.
const word = String.raw`('(?:[^']|'\\'')*'|[^\s,;]*[^\s,;:])`;
const unquoted = (text) => text.replace(/^'(.*)'$/s, "$1").replaceAll(String.raw`'\''`, "'");

function mapped(pair) {
  const [, column, field] = /^(.*)=(.*)$/s.exec(unquoted(pair)) ?? ["", pair, "FIELD"];
  return `${column === "COLUMN" ? "its column" : `“${column}”`} as ${field === "FIELD" ? "the right field" : fieldLabel(field)}`;
}

function choice(flag, name) {
  const label = choiceLabels[name.replace("-", "_")];
  return label ? `“${label}”` : flag;
}

// sentence leaves the name of a column at the start as it is. A quoted value follows it.
const sentence = (text) => (/^[^:,"]+ "|^\w+_/.test(text) && !/^(the|in) /.test(text) ? text : capital(text));

// inPageWords replaces the flags in a message, whose names never change. It also adapts the verbs that it knows, and leaves
// others as they are. The first two replacements are for nodes up to 0.8.0, which send no stops.
export const inPageWords = (text) => sentence(text
  .replace(/(?<=^|; )"([^"]*)"(?= may be )/g, "“$1”")
  .replace(new RegExp(`use --map ${word} or --ignore ${word}`, "g"), (all, pair) => `import ${mapped(pair)}, or ignore it`)
  .replace(new RegExp(`(use |as in |say so with |with )?--map ${word}`, "g"), (all, verb, pair) => `${verb === "as in " ? "such as " : verb ? "import " : ""}${mapped(pair)}`)
  .replace(new RegExp(`(?:use )?--ignore ${word}`, "g"), (all, column) => `ignore “${unquoted(column)}”`)
  .replace("leave out --keep-codes", "turn off --keep-codes")
  .replace(/(?:the format )?--from (\w+)/g, (flag, name) => `the format “${formats[name] ?? name}”`)
  .replace(/(?<=^|\s)--([a-z-]+)/g, choice));
