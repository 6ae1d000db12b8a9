// The dialog for a new key space. The node validates its name and alphabet.
import { call, detailed } from "./api.js";
import { ask } from "./dialog.js";
import { h, render } from "./dom.js";
import { about } from "./format.js";
import { checkbox, field } from "./forms.js";
import { example, isLong } from "./keyspace-parts.js";
import { allKeyspaces, remember } from "./keyspaces.js";
import { toast } from "./notify.js";
import { mistake } from "./problem.js";
import { usesTokens } from "./session.js";

// Each name has its characters, and a description.
const alphabets = new Map([
  ["crockford32", ["0-9A-HJKMNP-TV-Z", "no I L O U"]],
  ["base58", ["1-9A-HJ-NP-Za-km-z", "no 0 O I l"]],
  ["base62", ["0-9A-Za-z", "0-9 A-Z a-z"]],
  ["base36", ["0-9a-z", "0-9 a-z"]],
  ["hex", ["0-9a-f", "0-9 a-f"]],
  ["digits", ["0-9", "0-9"]],
  ["lowercase", ["a-z", "a-z"]],
  ["uppercase", ["A-Z", "A-Z"]],
]);

const longSize = 9e15; // the keys of every long form

const verbatim = { autocomplete: "off", autocapitalize: "off", spellcheck: false };

// createKeyspace calls created with the key space when the dialog has closed, also if it has existed before.
export function createKeyspace({ redeemable }, created) {
  const body = fields(redeemable, allKeyspaces() ?? []);
  body.oninput = () => draw(body);

  ask({
    title: redeemable ? "New key space for vouchers" : "New key space",
    body,
    action: "Create",
    async work(dialog) {
      const wanted = request(body, redeemable);
      if (!wanted.name) throw mistake("name", `enter one, such as ${control(body, "name").placeholder}`);

      const { answer: space, status } = await call("POST", "v1/keyspaces", wanted, { format: detailed }).catch((error) => {
        throw explain(error, body, wanted);
      });
      remember(space);
      dialog.signal.addEventListener("abort", () => created(space));

      if (status !== 201) {
        body.hidden = true;
        const wayBack = space.retired ? " It is retired: to use it again, choose “Bring back” on its page under Keys." : "";
        return dialog.finish(`${space.name} exists already, so nothing was created.${wayBack}`);
      }

      // A note needs more time to read than a toast gives.
      const text = `Created ${space.name}: ${about(space.size)} keys`;
      body.hidden = Boolean(space.note);
      return space.note ? dialog.finish(`${text}. Note: ${space.note}.`) : toast(text);
    },
  });
  draw(body);
}

const fields = (redeemable, others, form = freeForm(redeemable, others)) => h("div", { className: "space-fields stack" },
  redeemable && others.some((k) => k.redeemable && !k.retired) && h("p", { className: "hint" },
    "A new campaign needs only a label, not a key space. Enter it under “Issue codes”."),
  h("div", { className: "row" },
    field("Name", { name: "name", placeholder: freeName(redeemable ? "vouchers" : "orders", others), ...verbatim }),
    field("Prefix", { name: "prefix", value: form.prefix, placeholder: "none", ...verbatim }, "narrow")),
  h("div", { className: "row" },
    h("label", { className: "field" }, "Alphabet", h("select", { name: "alphabet" },
      Array.from(alphabets, ([name, [, description]]) => h("option", { value: name }, `${name}: ${description}`)),
      h("option", { value: "own" }, "your own characters"))),
    field("Length", { name: "length", type: "number", min: 1, max: 64, value: form.length, inputMode: "numeric" }, "narrow")),
  field("Characters", { name: "characters", placeholder: "A-Z2-7", ...verbatim }),
  h("div", { className: "options" },
    checkbox("Add a check character", { name: "check", checked: redeemable }, "Detects typing mistakes."),
    checkbox("No leading zero", { name: "no_leading_zero" }, "For keys that are stored as numbers."),
    !redeemable && checkbox("Ignore case", { name: "case_insensitive" }, "For keys that people type."),
    redeemable && checkbox("Restricted", { name: "restricted", checked: true }, usesTokens()
      ? "To admins, and tokens for this key space."
      : "This has no effect until the cluster requires tokens."),
    checkbox("Standalone", { name: "standalone" }, "May overlap others, but gets no links. Unique only within this key space.")),
  h("div", { className: "preview", role: "status" }));

function freeName(usual, others) {
  const names = new Set(others.map((k) => k.name));
  let name = usual;
  for (let n = 2; names.has(name); n++) name = `${usual}-${n}`;
  return name;
}

// freeForm returns a length and a prefix with which the dialog's other defaults overlap no key space. The length is never
// shorter than the usual one, because such keys would be easier to guess.
function freeForm(redeemable, others) {
  const usual = redeemable ? 12 : 10;
  const checkLength = redeemable ? 1 : 0;
  const taken = others.filter((k) => !k.standalone).flatMap(keyLengths);
  const isFree = (length) => !taken.includes(length + checkLength);

  // A voucher should print in whole groups of four, with its check character.
  const isSuitable = (length) => length >= usual && (!redeemable || (length + checkLength) % 4 === 0);
  const suitable = lengthsOf(charactersOf("crockford32")).filter(isSuitable);
  const length = suitable.find(isFree) ?? suitable[0] ?? usual;

  // Only two lengths suit vouchers. A prefix is printed apart from the groups.
  return { length, prefix: isFree(length) ? "" : `K${others.length}-` };
}

// keyLengths returns the lengths of a key space's whole keys. It has several if it has grown.
const keyLengths = (k) => (k.lengths ?? [k]).map(({ length }) => (k.prefix ?? "").length + length + Boolean(k.check));

const control = (body, name) => body.querySelector(`[name="${name}"]`);

// option leaves out an option that is off or hidden.
const option = (body, name) => (control(body, name)?.checked && control(body, name).offsetParent ? true : undefined);

function request(body, redeemable) {
  const value = (name) => control(body, name).value;
  return {
    name: value("name").trim(),
    alphabet: value("alphabet") === "own" ? value("characters") : value("alphabet"),
    length: Number(value("length")),
    prefix: value("prefix"),
    check: option(body, "check"),
    case_insensitive: option(body, "case_insensitive"),
    no_leading_zero: option(body, "no_leading_zero"),
    redeemable: redeemable || undefined,
    restricted: redeemable ? control(body, "restricted").checked : undefined,
    standalone: option(body, "standalone"),
  };
}

// charactersOf resolves the name of an alphabet, and ranges such as a-z.
function charactersOf(alphabet) {
  if (alphabet.startsWith("chars:")) return alphabet.slice("chars:".length);

  const text = alphabets.get(alphabet)?.[0] ?? alphabet;
  return text.replace(/\d-\d|[a-z]-[a-z]|[A-Z]-[A-Z]/g, (range) => {
    const [from, to] = [range.charCodeAt(0), range.charCodeAt(2)];
    return from < to ? String.fromCharCode(...Array.from({ length: to - from + 1 }, (_, i) => from + i)) : range;
  });
}

// draw shows the fields that apply, and what the keys would be.
function draw(body) {
  const alphabet = charactersOf(request(body).alphabet);
  control(body, "characters").closest("label").hidden = control(body, "alphabet").value !== "own";
  const noZero = control(body, "no_leading_zero")?.closest("label");
  if (noZero) noZero.hidden = !alphabet.startsWith("0");

  render(body.querySelector(".preview"), preview({ ...request(body), name: "", alphabet }));
}

function preview(form) {
  const warn = (text) => h("p", { className: "warn" }, text);
  const radix = form.alphabet.length;
  if (radix < 2) return warn("An alphabet needs at least two characters.");

  const lengths = lengthsOf(form.alphabet);
  if (!lengths.includes(form.length)) return warn(`This alphabet allows ${lengths[0]} to ${lengths.at(-1)} characters: choose another length.`);

  const strings = (form.no_leading_zero ? radix - 1 : radix) * radix ** (form.length - 1);
  const isNumber = form.no_leading_zero && /^\d+$/.test(form.prefix + form.alphabet);
  return [
    example(form),
    h("p", { className: "dim" }, `${about(isLong(form) ? longSize : strings)} keys. You cannot change their form later.`),
    isNumber && h("p", { className: "dim" }, storage(form.prefix.length + form.length + Boolean(form.check))),
  ];
}

// lengthsOf returns the lengths that the cluster accepts: a form needs a million strings, and half a key must fit in 56 bits.
function lengthsOf(alphabet) {
  const radix = alphabet.length;
  return Array.from({ length: 64 }, (_, i) => i + 1)
    .filter((length) => radix ** length >= 1e6 && radix ** Math.ceil(length / 2) <= 2 ** 56);
}

// storage says which type holds every number with so many digits.
function storage(digits) {
  if (digits <= 9) return `${digits} digits fit a 32-bit integer column.`;
  if (digits <= 15) return `${digits} digits need a bigint column.`;
  if (digits <= 18) return `${digits} digits need a bigint column. JavaScript and Excel would round them.`;
  return `${digits} digits are too many for a bigint column: store them as text.`;
}

// explain rewords the refusals that name the settings as the API does.
function explain(error, body, { name, alphabet, length }) {
  if (error.code === "keyspaces_meet") return overlap(body, error);
  if (error.code === "keyspace_exists") return mistake("name", `${name} exists already, with other settings; choose another name`);

  const lengths = lengthsOf(charactersOf(alphabet));
  const hasWrongLength = error.status === 400 && lengths.length > 0 && !lengths.includes(length);
  return hasWrongLength ? mistake("length", `this alphabet allows ${lengths[0]} to ${lengths.at(-1)} characters`) : error;
}

// overlap rewords the refusal keyspaces_meet, and points to the box that avoids it if the cluster offers that.
function overlap(body, error) {
  const other = /could be one of "([^"]+)"/.exec(error.message)?.[1] ?? "another key space";
  const text = `A key of this form could also be a key of ${other}. Choose another length or prefix`;
  if (!control(body, "standalone")) return new Error(`${text}.`);

  return Object.assign(new Error(`${text}, or check “Standalone” if these keys never become links.`), { field: "standalone" });
}
