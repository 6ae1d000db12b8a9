// The forms for a new key space. The node validates its name and alphabet.
import { call } from "./api.js";
import { h, put } from "./dom.js";
import { about } from "./format.js";
import { onSubmit } from "./forms.js";
import { toast } from "./notify.js";
import { usesTokens } from "./session.js";

const alphabets = [
  ["crockford32", 32, "no I L O U"], ["base58", 58, "no 0 O I l"], ["base62", 62, "0-9 A-Z a-z"], ["base36", 36, "0-9 a-z"],
  ["hex", 16, "0-9 a-f"], ["digits", 10, "0-9"], ["lowercase", 26, "a-z"], ["uppercase", 26, "A-Z"],
];

// countCharacters returns the size of an alphabet that may have ranges such as a-z.
function countCharacters(text) {
  if (text.startsWith("chars:")) return text.length - "chars:".length;
  return text.replace(/\d-\d|[a-z]-[a-z]|[A-Z]-[A-Z]/g, (range) => range[0] < range[2] ? ".".repeat(range.charCodeAt(2) - range.charCodeAt(0) + 1) : range).length;
}

function draw(form) {
  const fields = Object.fromEntries(Array.from(form.elements, (el) => [el.name, el])); // elements.length is not the field "length"
  const own = fields.alphabet.value === "own";
  fields.characters.closest("label").hidden = !own;
  fields.characters.required = own;
  const radix = own ? countCharacters(fields.characters.value) : alphabets.find(([name]) => name === fields.alphabet.value)[1];
  const size = radix ** fields.length.valueAsNumber;
  const fits = size >= 1e6 && size <= 2 ** 63;
  const characters = fields.prefix.value.length + fields.length.valueAsNumber + fields.check.checked;
  const note = form.querySelector(".size");
  note.classList.toggle("warn", !fits);
  put(note, fits ? `${about(size)} keys of ${characters} characters. You cannot change their format later, or delete the key space.`
    : "A key space must have between a million and 9.2 quintillion keys: choose another length.");

  form.querySelector(".about-standalone").hidden = !fields.standalone.checked;
  if (fields.restricted) form.querySelector(".about-restricted").hidden = !fields.restricted.checked || usesTokens();
}

function request(data) {
  return {
    name: data.get("name").trim(),
    alphabet: data.get("alphabet") === "own" ? data.get("characters") : data.get("alphabet"),
    length: Number(data.get("length")),
    prefix: data.get("prefix"),
    check: data.has("check"),
    case_insensitive: data.has("ignore-case"),
    // Older nodes refuse these fields, even if they are false.
    redeemable: data.has("redeemable") || undefined,
    restricted: data.has("restricted") || undefined,
    standalone: data.has("standalone") || undefined,
  };
}

// overlap rewords the refusal keyspaces_meet, and points to the box that avoids it if the cluster offers that.
function overlap(form, error) {
  const other = /could be one of "([^"]+)"/.exec(error.message)?.[1] ?? "another key space";
  const text = `A key of this form could also be a key of ${other}. Choose another length or prefix`;
  if (form.elements.standalone.closest("label").hidden) return new Error(`${text}.`);

  return Object.assign(new Error(`${text}, or check “Standalone” if these keys never become links.`), { field: "standalone" });
}

// report confirms a new key space. A note needs more time to read than a toast gives.
function report({ name, size, note }, notice) {
  const text = `Created ${name}: ${about(size)} keys`;
  if (!note) return toast(text);

  put(notice, `${text}. Note: ${note}.`);
  notice.scrollIntoView({ block: "nearest" });
}

// createsKeyspaces makes a form create key spaces, and pass each to created. The node's note about one goes to notice.
// It returns a function that adds the newest one to a list of key spaces, until the cluster's events have it.
export function createsKeyspaces(form, notice, created) {
  form.elements.alphabet.append(...alphabets.map(([name, , what]) => h("option", { value: name }, `${name}: ${what}`)), h("option", { value: "own" }, "your own characters"));
  form.addEventListener("input", () => draw(form));
  document.addEventListener("kgs-self", () => draw(form));
  draw(form);
  let awaited = null;
  onSubmit(form, async (data) => {
    put(notice, "");
    const space = await call("POST", "v1/keyspaces", request(data)).catch((error) => {
      throw error.code === "keyspaces_meet" ? overlap(form, error) : error;
    });

    awaited = space;
    form.reset();
    draw(form);
    created(space);
    report(space, notice);
  });
  return (keyspaces) => {
    if (keyspaces.some((k) => k.name === awaited?.name)) awaited = null;
    return awaited ? [...keyspaces, awaited] : keyspaces;
  };
}
