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

const check = (name, checked) => h("label", { className: "check" }, h("input", { type: "checkbox", name, checked }), choiceLabels[name]);

const field = (control) => h("label", { className: "field" }, choiceLabels[control.name], control);

function choices() {
  const domain = field(h("select", { name: "domain", title: "For rows that have none" }));
  offerDomains(domain);
  return h("div", { className: "import-choices", hidden: true },
    h("div", { className: "row" },
      field(h("select", { name: "format" }, Object.entries(formats).map(([value, text]) => h("option", { value }, text)))), domain,
      may("editor") && field(h("input", { name: "owner", placeholder: "Unchanged", autocomplete: "off", autocapitalize: "off" }))),
    h("div", { className: "row" }, check("keep_codes", true), check("keep_domains", false), may("editor") && check("keep_history", true), check("anew", false),
      may("admin") && check("restore", false)));
}

// asRestored lets a row have the short code of a deleted link.
const asRestored = (row) => (row.link?.alias ? { ...row, link: { ...row.link, history: { ...row.link.history, restore: true } } } : row);

const saveRejects = ({ name, content }) => (name.endsWith(".csv") ? downloadCSV : download)(name, [content]);

class ImportView {
  #input = h("input", { type: "file", name: "file" });
  #choices = choices();
  #keepCodes = this.#choices.querySelector("[name=keep_codes]");
  #status = h("p", { className: "import-status", role: "status" });
  #columns = h("div", { className: "stack" });
  #controls = h("fieldset", { className: "stack" },
    h("label", { className: "field" }, "File", this.#input,
      h("small", {}, "CSV, Excel, JSON or one URL per line, such as an export of kgs or of another shortener.")),
    this.#choices, this.#status, this.#columns);
  #rows = h("div", { className: "stack" });
  #question = h("p", { className: "import-question" }); // beside the button that answers it
  el = h("div", { className: "import stack" }, this.#controls, this.#rows);

  #file = null; // a promise of its content
  #corrections = new Map(); // by column: a field, or "" to ignore it
  #codesChosen = false; // by the user; until then, the box is checked if the file has codes
  #read = null; // the last answer that arrived, with the file and the options that it is for
  #current = false; // #read is for the choices as they are now
  #stop = new AbortController(); // of the request for #read
  #run = null;

  constructor(domain) {
    const select = this.#choices.querySelector("[name=domain]");
    select.selectedIndex = Math.max(0, [...select.options].findIndex((option) => option.value === domain));

    this.#input.oncancel = () => this.#choose(); // choosing a corrected file of the same name counts as cancel
    this.#controls.onchange = ({ target }) => {
      if (target === this.#input) return this.#choose();
      if (target.name === "format") this.#corrections.clear(); // the columns may be others
      if (target === this.#keepCodes) this.#codesChosen = true;
      if ("column" in target.dataset) this.#corrections.set(target.dataset.column, target.value);
      this.#refresh();
    };
  }

  attach(dialog) {
    dialog.querySelector("footer").prepend(this.#question);
    dialog.addEventListener("close", () => this.#stop.abort());
  }

  #choose() {
    const [file] = this.#input.files;
    this.#file = file && load(file);
    this.#read = null;
    this.#corrections.clear();
    this.#choices.hidden = !file;
    render(this.#columns);
    render(this.#rows);
    this.#refresh();
  }

  #options() {
    const controls = Array.from(this.#choices.querySelectorAll("[name]:not([name=restore])"));
    const { anew, ...chosen } = Object.fromEntries(controls.map((el) => [el.name, el.type === "checkbox" ? el.checked : el.value.trim()]));
    const corrections = Array.from(this.#corrections);
    return {
      ...chosen,
      idempotency_key: anew ? salt.get() : "",
      domain: chosen.domain === "default" ? "" : chosen.domain, // so that a row has the same idempotency key after a domain was added
      map: Object.fromEntries(corrections.filter(([, to]) => to)),
      ignore: corrections.filter(([, to]) => !to).map(([column]) => column),
    };
  }

  async #refresh() {
    this.#stop.abort();
    const { signal } = (this.#stop = new AbortController());
    this.#current = false;
    put(this.#question, "");
    this.#fault(null);
    put(this.#status, this.#file ? "Reading the file…" : "");
    this.el.ariaBusy = String(Boolean(this.#file));
    if (!this.#file) return;
    const read = await this.#file.then((file) => this.#readFile(file, signal)).then((parsed) => this.#check(parsed, signal)).catch((error) => ({ error }));
    if (signal.aborted) return;
    this.el.ariaBusy = "false";
    const isFirst = !this.#read;
    if (!read.error) this.#keepCodes.checked = read.options.keep_codes;
    if (!read.error) [this.#read, this.#current] = [read, !read.fault];
    this.#preview(read.error ?? (read.fault && Object.assign(new Error(read.fault), { parts: read.message })));
    if (isFirst && read.guessed) this.#status.scrollIntoView(); // the question is about what follows
  }

  // #readFile tries to keep short codes unless the user has chosen. Most sheets have none, and that is no fault.
  async #readFile(file, signal) {
    const readWith = async (options) => ({ file, options, ...await readRows(file, options, signal) });
    const options = this.#options();
    if (this.#codesChosen) return readWith(options);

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

  // #preview keeps the columns after an error, because a correction may have caused it.
  #preview(error) {
    const read = this.#read;
    const reset = this.#corrections.size > 0 && (() => {
      this.#corrections.clear();
      this.#input.focus(); // the button goes away
      this.#refresh();
    });
    render(this.#columns, read && [!error && show.notes(read), show.columns(read, reset)]);
    for (const select of this.#columns.querySelectorAll("select")) select.value = this.#corrections.get(select.dataset.column) ?? select.dataset.value;
    if (error) {
      put(this.#status, "");
      render(this.#rows);
      return this.#fault(error);
    }
    const { expected } = read;
    const ready = read.rows.filter((row, i) => row.link && !expected.has(i));
    const rejected = read.rows.length - ready.length;
    put(this.#status, `The file${origin(read.format)} has ${plural(read.rows.length, "row")}${rejected ? `, of which ${count(rejected)} will be rejected` : ""}.`);
    render(this.#rows, show.firstLinks(ready), this.#rejections("Will be rejected", expected));
    if (read.guessed && ready.length > 0) put(this.#question, "kgs has guessed what the columns mean. Does the preview look right?");
  }

  // #rejections shows the rows that the parser refuses, and those in reasons.
  #rejections(title, reasons) {
    const { file, options, rows } = this.#read;
    const rejected = rows.flatMap(({ line, reason, message, stops }, i) => (reason || reasons.has(i) ? [{ line, message, stops, reason: reason ?? reasons.get(i) }] : []));
    return show.rejections(title, rejected, async () => {
      this.#fault(null);
      await readRejects(file, options, reasons).then(saveRejects, (error) => this.#fault(error));
    });
  }

  // start imports the rows, or continues after an error. From then on the choices are locked: a changed row would
  // be another one, and get a second link.
  async start(dialog, done) {
    if (!this.#file) throw new Error("Choose a file.");
    if (!this.#run) {
      if (!this.#current) return this.#refresh().then(() => false); // an alias stays used, so the preview comes first
      if (this.#read.rows.every((row) => !row.link)) throw new Error("No row can be imported.");
      this.#run = new Run(this.#read.rows);
      this.#controls.hidden = true;
      put(this.#question, "");
    }
    const run = this.#run;
    const progress = () => {
      render(this.#rows, h("progress", { max: run.total, value: run.done, ariaLabel: "Imported rows" }),
        h("p", { className: "dim" }, "If the import stops, run it again with the same choices: for 24 hours, no row is imported twice."));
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
    if (run.done === run.total && this.#read.options.idempotency_key) salt.forget();
    const repeated = repeats(this.#read.rows);
    const reasons = new Map(Array.from(run.refused, ([i, reason]) => [i, repeated.get(i) ?? reason]));
    render(this.#rows, this.#rejections("Rejected", reasons));
    const rejected = this.#read.rows.length - run.total + run.refused.size;
    return dialog.finish([
      run.done < run.total && "Stopped.", `Imported ${plural(run.created, "link")}.`,
      run.unsure && `${count(run.unsure)} of them may have existed before.`,
      run.existing && `${count(run.existing)} existed before.`, rejected && `Rejected ${plural(rejected, "row")}.`,
    ].filter(Boolean).join(" "));
  }
}
