// What the import dialog shows of a file: its notes, its columns, its first links, and the rows that are rejected.
import { button, h, icon } from "./dom.js";
import { domainHosts, hostNamed } from "./domain-names.js";
import { bare, count, plural, tint, when } from "./format.js";
import { answersOf, fieldLabel, historyNotes, messageWords, stopWords } from "./import-words.js";

const mostShown = 5; // links, and rejected rows

// notes leaves out the one that lists the ignored columns, because the dialog shows these.
export function notes({ notes: list, options }) {
  const shown = list.filter((note) => note.kind !== "ignored_columns")
    .map((note) => (options.keep_history === false && historyNotes[note.kind] ? { cause: historyNotes[note.kind] } : note));
  return shown.length > 0 && h("ul", { className: "notice import-notes" }, shown.map((note) => h("li", {}, messageWords(note))));
}

// answers offers the choices that the node does not make for the user.
export const answers = (read, choose) => answersOf(read) && h("p", { className: "acts" },
  answersOf(read).map(([value, text]) => button({ onclick: () => choose(value) }, text)));

const part = (title, action, ...content) => h("section", { "data-key": title },
  h("div", { className: "import-head" }, h("h3", {}, title), action), content);

// columns shows a select for each column, whose value is a field, or "" to ignore it. reset may be absent.
export const columns = ({ columns: list, fields }, reset) => list.length > 0 && part("Columns",
  reset && button({ className: "plain small", onclick: reset }, "Undo my changes"),
  h("div", { className: "import-columns" }, list.map(({ name, field, use, example }) =>
    h("label", { className: use, "data-key": name },
      h("span", {}, h("bdi", { title: name }, name), h("small", { title: example }, example)),
      h("select", { "data-column": name, "data-value": use === "stops" ? "stops" : field ?? "" },
        use === "stops" && h("option", { value: "stops", disabled: true, "data-key": "stops" }, "Choose…"),
        h("option", { value: "" }, "Ignore"),
        fields.map((option) => h("option", { value: option.name, title: option.meaning }, fieldLabel(option.name))))))));

// firstLinks shows rows as they would be created.
export function firstLinks(rows) {
  return rows.length > 0 && part("Preview", rows.length > mostShown && h("small", {}, `The first ${mostShown} of ${count(rows.length)}`),
    h("ul", { className: "import-links" }, rows.slice(0, mostShown).map(({ link }) => h("li", {},
      h("p", { className: "mono" }, h("span", { className: "dim" }, hostOf(link)), "/", link.alias ? h("b", {}, link.alias) : h("span", { className: "dim" }, "new key")),
      h("div", {},
        link.title && h("p", { title: link.title }, h("strong", {}, h("bdi", {}, link.title))),
        h("p", { title: link.url }, bare(link.url)),
        h("div", { className: "tags" }, traits(link).map((text) => h("span", { className: "tag neutral" }, text)),
          link.tags?.map((tag) => h("span", { className: "tag", style: tint(tag) }, h("bdi", {}, tag)))))))));
}

// A link without a domain gets the first one that the token may use.
const hostOf = ({ domain }) => (domain ? hostNamed(domain) : Object.values(domainHosts())[0]);

const traits = ({ history = {}, ...link }) => [
  link.paused && "Paused",
  link.not_before && `From ${when(link.not_before).textContent}`,
  link.expires_at && `Until ${when(link.expires_at).textContent}`,
  link.max_visits && `At most ${plural(link.max_visits, "visit")}${history.visits ? `, ${count(history.visits)} used` : ""}`,
  (link.password || link.password_hash) && "Password",
  link.rules && plural(link.rules.length, "rule"),
  link.redirect && link.redirect !== 302 && `Redirect ${link.redirect}`,
  link.forward_query && "Passes on queries",
  history.created_at && `Created ${when(history.created_at).textContent}`,
  history.total_visits && `${plural(history.total_visits, "visit")} so far`,
  history.owner && `Owner ${history.owner}`,
].filter(Boolean);

// rejections shows rows with their reasons. Rows with a new reason come first, because one column can stop thousands.
// map, if it is given, sets the field of a column.
export function rejections(title, rows, save, map) {
  const groups = Array.from(Map.groupBy(rows, (row) => row.reason).values());
  const hidden = groups.slice(mostShown).flat().length;
  return rows.length > 0 && part(title, button({ className: "small", onclick: save }, icon("download"), "Download"),
    h("ul", { className: "rejected" },
      groups.slice(0, mostShown).map(([{ line, reason, message, stops }, ...more]) =>
        h("li", {}, h("strong", {}, `Line ${line}${more.length ? ` and ${count(more.length)} more` : ""}. `), stops ? stopWords(stops) : messageWords(message ?? { cause: reason }),
          map && !stops && message?.advice?.map((advice) => confirmation(advice, map))))),
    h("small", {}, hidden > 0 && `${plural(hidden, "more row")}. `, "The download has each row with its reason. Correct it, and import it with the same choices."));
}

// confirmation lets the user follow advice to confirm a column's field, for example because its short codes look like
// reformatted numbers. The column's select already shows that field. Passwords get no button, because one click would
// also make a password of each placeholder in the column, such as "none".
function confirmation({ option, column, value }, map) {
  if (option !== "map" || !column) return false;
  if (value === "password") return h("p", { className: "dim" }, `To import the passwords, choose Ignore for “${column}”, and then ${fieldLabel(value)}.`);
  return ["key", "alias", "code"].includes(value) && h("p", {}, button({ className: "small", onclick: () => map(column, value) }, `Import as ${fieldLabel(value)}`));
}
