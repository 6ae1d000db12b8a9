// The dialog that imports links from a file. Each change of a choice has the node read the file again, and Import sends
// exactly the rows of the preview.
import { ask } from "./dialog.js";
import { h, put, render } from "./dom.js";
import { offerDomains } from "./domain-names.js";
import { count, plural } from "./format.js";
import { fault } from "./forms.js";
import { checkRows, repeats } from "./import-check.js";
import { load, readRejects, readRows } from "./import-file.js";
import * as show from "./import-preview.js";
import { Run, salt } from "./import-run.js";
import { choiceLabels, formats, messageWords, noCodes, origin } from "./import-words.js";
import { download, downloadCSV } from "./save.js";
import { may } from "./session.js";

// importLinks calls done whenever it may have created links. domain is the first choice for rows that have none.
export function importLinks(done, domain) {
  const view = new ImportView(domain);
  ask({ title: "Import links", body: view.el, action: "Import", work: (dialog) => view.start(dialog, done) });
  view.attach(view.el.closest("dialog"));
}

const check = (name) => h("label", { className: "check" }, h("input", { type: "checkbox", name }), choiceLabels[name]);

const field = (control) => h("label", { className: "field" }, choiceLabels[control.name], control);

function choices() {
  const domain = field(h("select", { name: "domain", title: "For rows that have none" }));
  offerDomains(domain);
  return h("div", { className: "import-choices", hidden: true },
    h("div", { className: "row" },
      field(h("select", { name: "format" }, Object.entries(formats).map(([value, text]) => h("option", { value }, text)))), domain,
      may("editor") && field(h("input", { name: "owner", placeholder: "Unchanged", autocomplete: "off", autocapitalize: "off" }))),
    h("div", { className: "row" }, check("keep_codes"), check("keep_domains"), may("editor") && check("keep_history"), check("anew"),
      may("admin") && check("restore")));
}

// asRestored lets a row have the short code of a deleted link.
const asRestored = (row) => (row.link?.alias ? { ...row, link: { ...row.link, history: { ...row.link.history, restore: true } } } : row);

const saveRejects = ({ name, content }) => (name.endsWith(".csv") ? downloadCSV : download)(name, [content]);

function summary({ format, rows }, ready) {
  const rejected = rows.length - ready.length;
  return `The file${origin(format)} has ${plural(rows.length, "row")}${rejected ? `, of which ${count(rejected)} will be rejected` : ""}.`;
}

const progressOf = (run) => [
  h("progress", { max: run.total, value: run.done, ariaLabel: "Imported rows" }),
  h("p", { className: "dim" }, "If the import stops, run it again with the same choices: for 24 hours, no row is imported twice."),
];

// refusals returns the reasons of a run by the index of the row.
function refusals(read, run) {
  const repeated = repeats(read.rows);
  return new Map(Array.from(run.refused, ([i, reason]) => [i, repeated.get(i) ?? reason]));
}

class ImportView {
  #input = h("input", { type: "file", name: "file" });
  #choices = choices();
  #status = h("p", { className: "import-status", role: "status" });
  #columns = h("div", { className: "stack" });
  #controls = h("fieldset", { className: "stack" },
    h("label", { className: "field" }, "File", this.#input,
      h("small", {}, "CSV, Excel, JSON or one URL per line, such as an export of kgs or of another shortener.")),
    this.#choices, this.#status, this.#columns);
  #rows = h("div", { className: "stack" });
  #question = h("p", { className: "import-question" }); // beside the button that answers it
  el = h("div", { className: "import stack" }, this.#controls, this.#rows);

  #stop = new AbortController(); // of the request for read
  #state = {
    file: null, // a promise of its content
    corrections: new Map(), // by column: a field, or "" to ignore it
    chosen: {}, // the options that the user has set; until then, the box for codes is checked if the file has some
    read: null, // the last answer that arrived, with the file and the options that it is for
    isReading: false,
    error: null, // the columns stay after it, because a correction may have caused it
    run: null,
    hasEnded: false, // the run
  };

  constructor(domain) {
    const select = this.#choices.querySelector("[name=domain]");
    select.selectedIndex = Math.max(0, [...select.options].findIndex((option) => option.value === domain));

    this.#input.oncancel = () => this.#choose(); // choosing a corrected file of the same name counts as cancel
    this.#controls.onchange = ({ target }) => {
      if (target === this.#input) return this.#choose();
      if (target.name === "format") this.#state.corrections.clear(); // the columns may be others
      if (target.name.startsWith("keep_")) this.#state.chosen[target.name] = target.checked;
      if ("column" in target.dataset) this.#state.corrections.set(target.dataset.column, target.value);
      this.#refresh();
    };
  }

  attach(dialog) {
    dialog.querySelector("footer").prepend(this.#question);
    dialog.addEventListener("close", () => this.#stop.abort());
  }

  #change(changes) {
    Object.assign(this.#state, changes);
    this.#draw();
  }

  #choose() {
    const [file] = this.#input.files;
    this.#state.chosen.keep_domains ||= undefined; // the node asks again for each file
    delete this.#state.chosen.sheet;
    delete this.#state.chosen.hidden_rows;
    this.#refresh({ file: file && load(file), read: null, corrections: new Map() });
  }

  #options() {
    const controls = Array.from(this.#choices.querySelectorAll("[name]:not([name=restore], [name^=keep_])"));
    const { anew, ...values } = Object.fromEntries(controls.map((el) => [el.name, el.type === "checkbox" ? el.checked : el.value.trim()]));
    const corrections = Array.from(this.#state.corrections);
    return {
      ...values,
      ...this.#state.chosen,
      idempotency_key: anew ? salt.get() : "",
      domain: values.domain === "default" ? "" : values.domain, // so that a row has the same idempotency key after a domain was added
      map: Object.fromEntries(corrections.filter(([, to]) => to)),
      ignore: corrections.filter(([, to]) => !to).map(([column]) => column),
    };
  }

  async #refresh(changes) {
    this.#stop.abort();
    const { signal } = (this.#stop = new AbortController());
    const { file, read: earlier } = Object.assign(this.#state, changes);
    this.#change({ isReading: Boolean(file), error: null });
    if (!file) return;

    const read = await file.then((content) => this.#readFile(content, signal)).then((parsed) => this.#check(parsed, signal)).catch((error) => ({ error }));
    if (signal.aborted) return;
    if (read.error) return this.#change({ isReading: false, error: read.error });

    this.#change({ isReading: false, read, error: read.fault && { message: read.fault, parts: read.message } });
    if (!earlier && read.guessed) this.#status.scrollIntoView(); // the question is about what follows
  }

  // #readFile tries to keep short codes unless the user has chosen. Most sheets have none, and that is no fault.
  async #readFile(file, signal) {
    const readWith = async (options) => ({ file, options, ...await readRows(file, options, signal) });
    const options = this.#options();
    if ("keep_codes" in options) return readWith(options);

    const read = await readWith({ ...options, keep_codes: true });
    if (read.missing !== "code") return read;

    const plain = await readWith({ ...options, keep_codes: false });
    return { ...plain, notes: [{ cause: noCodes }, ...plain.notes.filter((note) => note.kind !== "new_keys")] };
  }

  // #check adds the reasons for which rows are expected to be rejected.
  async #check(read, signal) {
    const rows = this.#choices.querySelector("[name=restore]")?.checked ? read.rows.map(asRestored) : read.rows;
    const { expected, notes } = await checkRows(rows, signal);
    return { ...read, rows, expected, notes: [...read.notes, ...notes] };
  }

  #fault(error) { fault(this.el.closest("form"), error && new Error(messageWords(error.parts ?? { cause: error.message }))); }

  #draw() {
    const { file, corrections, chosen, read, isReading, error, run, hasEnded } = this.#state;
    this.el.ariaBusy = String(isReading);
    this.#choices.hidden = !file;
    this.#controls.hidden = Boolean(run);
    this.#fault(error);

    const reset = () => {
      this.#input.focus(); // the button goes away
      this.#refresh({ corrections: new Map() });
    };
    const answer = (value) => this.#refresh({ chosen: { ...chosen, [read.missing]: value } });
    const map = (column, to) => {
      this.#input.focus(); // the button goes away
      this.#refresh({ corrections: new Map(corrections).set(column, to) });
    };
    for (const box of this.#choices.querySelectorAll("[name^=keep_]")) box.checked = chosen[box.name] ?? read?.options[box.name] ?? box.name !== "keep_domains";
    render(this.#columns, read && [error ? show.answers(read, answer) : show.notes(read), show.columns(read, corrections.size > 0 && reset)]);
    for (const select of this.#columns.querySelectorAll("select")) select.value = corrections.get(select.dataset.column) ?? select.dataset.value;

    const hasPreview = Boolean(read) && !error && !run;
    const ready = hasPreview ? read.rows.filter((row, i) => row.link && !read.expected.has(i)) : [];
    put(this.#status, isReading ? "Reading the file…" : hasPreview ? summary(read, ready) : "");
    put(this.#question, !isReading && ready.length > 0 && read.guessed ? "kgs has guessed what the columns mean. Does the preview look right?" : "");
    render(this.#rows,
      hasPreview && [show.firstLinks(ready), this.#rejections("Will be rejected", read.expected, map)],
      run && (hasEnded ? this.#rejections("Rejected", refusals(read, run)) : progressOf(run)));
  }

  // #rejections shows the rows that the parser refuses, and those in reasons.
  #rejections(title, reasons, map) {
    const { file, options, rows } = this.#state.read;
    const rejected = rows.flatMap(({ line, reason, message, stops }, i) => (reason || reasons.has(i) ? [{ line, message, stops, reason: reason ?? reasons.get(i) }] : []));
    return show.rejections(title, rejected, async () => {
      this.#fault(null);
      await readRejects(file, options, reasons).then(saveRejects, (error) => this.#fault(error));
    }, map);
  }

  // start imports the rows, or continues after an error. From then on the choices are locked: a changed row would
  // be another one, and get a second link.
  async start(dialog, done) {
    const { file, read, isReading, error: readError } = this.#state;
    if (!file) throw new Error("Choose a file.");
    if (isReading || readError) return this.#refresh().then(() => false); // an alias stays used, so the preview comes first
    if (read.rows.every((row) => !row.link)) throw new Error("No row can be imported.");

    const run = this.#state.run ?? new Run(read.rows);
    const progress = () => {
      this.#change({ run });
      dialog.report(`${count(run.done)} of ${plural(run.total, "row")} done.`);
    };
    try {
      await run.resume({ signal: dialog.signal, progress });
    } catch (error) {
      progress();
      throw new Error(`${error.message.replace(/\.?$/, ".")} Press Import to continue.`);
    } finally {
      done();
    }

    if (run.done === run.total && read.options.idempotency_key) salt.forget();
    this.#change({ run, hasEnded: true });
    const rejected = read.rows.length - run.total + run.refused.size;
    return dialog.finish([
      run.done < run.total && "Stopped.", `Imported ${plural(run.created, "link")}.`,
      run.unsure && `${count(run.unsure)} of them may have existed before.`,
      run.existing && `${count(run.existing)} existed before.`, rejected && `Rejected ${plural(rejected, "row")}.`,
    ].filter(Boolean).join(" "));
  }
}
