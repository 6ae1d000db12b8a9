// The form for a new key space. The node validates its name and alphabet.
import { call } from "./api.js";
import { $, h, put } from "./dom.js";
import { about } from "./format.js";
import { onSubmit } from "./forms.js";
import { preselect } from "./keys.js";
import { toast } from "./notify.js";

const alphabets = [
  ["crockford32", 32, "no I L O U"], ["base58", 58, "no 0 O I l"], ["base62", 62, "0-9 A-Z a-z"], ["base36", 36, "0-9 a-z"],
  ["hex", 16, "0-9 a-f"], ["digits", 10, "0-9"], ["lowercase", 26, "a-z"], ["uppercase", 26, "A-Z"],
];
const fresh = Object.fromEntries(Array.from($("new-space").elements, (el) => [el.name, el])); // elements.length is not the field "length"
fresh.alphabet.append(...alphabets.map(([name, , what]) => h("option", { value: name }, `${name}: ${what}`)), h("option", { value: "own" }, "your own characters"));
$("new-space").addEventListener("input", drawNew);
$("new-space").addEventListener("reset", () => setTimeout(drawNew)); // after the fields have been reset
drawNew();

// countCharacters returns the size of an alphabet that may have ranges such as a-z.
function countCharacters(text) {
  if (text.startsWith("chars:")) return text.length - "chars:".length;
  return text.replace(/\d-\d|[a-z]-[a-z]|[A-Z]-[A-Z]/g, (range) => range[0] < range[2] ? ".".repeat(range.charCodeAt(2) - range.charCodeAt(0) + 1) : range).length;
}

function drawNew() {
  const own = fresh.alphabet.value === "own";
  $("own-alphabet").hidden = !own;
  fresh.characters.required = own;
  const radix = own ? countCharacters(fresh.characters.value) : alphabets.find(([name]) => name === fresh.alphabet.value)[1];
  const size = radix ** fresh.length.valueAsNumber;
  const fits = size >= 1e6 && size <= 2 ** 63;
  $("space-size").classList.toggle("warn", !fits);
  const characters = fresh.prefix.value.length + fresh.length.valueAsNumber + fresh.check.checked;
  put($("space-size"), fits ? `${about(size)} keys of ${characters} characters. A key space cannot be changed or deleted.`
    : "A key space must have between a million and 9.2 quintillion keys: choose another length.");
}

onSubmit($("new-space"), async (form) => {
  const made = await call("POST", "v1/keyspaces", {
    name: form.get("name").trim(), alphabet: form.get("alphabet") === "own" ? form.get("characters") : form.get("alphabet"), length: Number(form.get("length")),
    prefix: form.get("prefix"), check: form.has("check"), case_insensitive: form.has("ignore-case"),
    ...(form.has("redeemable") && { redeemable: true }), // older nodes refuse the field
  });
  $("new-space").reset();
  preselect(made);
  toast(`Created ${made.name}: ${about(made.size)} keys`);
});
