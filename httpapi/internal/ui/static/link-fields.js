// The fields of a link, for the forms that create and change one.
import { h } from "./dom.js";
import { labels, mistake } from "./problem.js";
import { retentionNote } from "./retention.js";
import { TagInput } from "./tag-input.js";

export const redirects = new Map([
  [302, "Temporary (302)"], [301, "Permanent (301)"], [307, "Temporary, same method (307)"], [308, "Permanent, same method (308)"],
]);

// webAddress completes an address such as example.com/page, and encodes the spaces behind its host, as a browser does.
// It leaves a text with a second address as it is, so that the node refuses it.
export function webAddress(text) {
  const url = /^[^\s/:@?#]+\.[^\s/:@?#]+(:\d+)?([/?#]|$)/.test(text) ? `https://${text}` : text;
  return /\s(https?:\/\/|www\.)/i.test(url) ? url : url.replace(/^(https?:\/\/[^\s/?#]+)([/?#].*)/is, (_, origin, rest) => origin + rest.replace(/\p{Zs}/gu, encodeURIComponent));
}

// Each kind of field returns its element, and functions that set and get its value as the API has it.
const kinds = {
  url: (name) => input(name, { inputMode: "url", autocapitalize: "off" }, { read: webAddress }),
  alias: (name) => input(name, { placeholder: "A random key", autocapitalize: "off" }, { help: "Letters, digits, - _ and dots" }),
  title: (name) => input(name),
  not_before: (name) => time(name, "Your time zone. Empty: now"),
  expires_at: (name) => time(name, ["Your time zone. Empty: never. ", retentionNote()]),
  max_visits: (name) => input(name, { type: "number", min: 1, max: 1e9, placeholder: "No limit" },
    { help: "Visits before you set a limit do not count", read: Number, invalid: "enter a whole number from 1 to a billion, or leave it empty for no limit" }),
  tags(name) {
    const tags = new TagInput(name, labels[name]);
    return { el: tags.el, get: () => tags.value, set: (value) => tags.reset(value) };
  },
  redirect(name) {
    const select = h("select", { name }, Array.from(redirects, ([value, text]) => h("option", { value }, text)));
    const el = labelled(select, "Browsers cache permanent ones for an hour");
    return { el, get: () => Number(select.value), set(value = 302) { select.value = value; } };
  },
  // The API never returns a password. undefined keeps it, and "" removes it.
  password(name) {
    // With the type password, browsers would offer to replace the saved token.
    const control = h("input", { name, autocomplete: "off", autocapitalize: "off" });
    control.spellcheck = false;
    const box = h("input", { name: "no_password", type: "checkbox", onchange: () => { control.disabled = box.checked; } });
    const removal = h("label", { className: "check" }, box, "Remove the password");
    return {
      el: h("div", {}, labelled(control, "Visitors must enter it. It is not shown again"), removal),
      get: () => (box.checked ? "" : control.value || undefined),
      set(value, link) {
        control.value = value ?? "";
        control.placeholder = link.has_password ? "Unchanged" : "None";
        removal.hidden = !link.has_password;
        control.disabled = box.checked = value === "" && !removal.hidden;
      },
    };
  },
  forward_query(name) {
    const box = h("input", { name, type: "checkbox" });
    return { el: h("label", { className: "check" }, box, labels[name]), get: () => box.checked, set(value = false) { box.checked = value; } };
  },
};

const labelled = (control, help) => h("label", { className: "field" }, labels[control.name], control, help && h("small", {}, help));

function input(name, props = {}, { help, invalid, tooLarge, read = String, show = String } = {}) {
  const control = h("input", { name, autocomplete: "off", ...props });
  return {
    el: labelled(control, help),
    set(value) { control.value = value ? show(value) : ""; },
    get() {
      if (!control.validity.valid) throw mistake(name, (control.validity.rangeOverflow && tooLarge) || invalid); // an incomplete date would read as "never"
      return read(control.value.trim());
    },
  };
}

// With this maximum, a browser lets the user type only four digits of a year.
export const latestTime = "9999-12-31T23:59";

export const localTime = (text) => new Date(Date.parse(text) - new Date(text).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

// The control has local time in minutes, the API has UTC.
const time = (name, help) => input(name, { type: "datetime-local", max: latestTime }, {
  help,
  invalid: "the date or the time is incomplete",
  tooLarge: "enter a year of four digits",
  read: (text) => text && new Date(text).toISOString(),
  show: localTime,
});

export const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

export class Fields {
  #fields;
  #shown = {}; // may be less precise than the link's values

  constructor(names, link = {}) {
    this.#fields = names.map((name) => [name, kinds[name](name)]);
    this.el = h("div", { className: "grid" }, this.#fields.map(([, field]) => field.el));
    this.show(link);
  }

  // show fills in the values of a link, and then the changes that the user wants to keep.
  show(link, changes = {}) {
    for (const [name, field] of this.#fields) {
      field.set(link[name], link);
      this.#shown[name] = field.get();
      if (name in changes) field.set(changes[name], link);
    }
  }

  // changes returns the values that differ from those of the link.
  changes() {
    const values = this.#fields.map(([name, field]) => [name, field.get()]);
    return Object.fromEntries(values.filter(([name, value]) => !same(value, this.#shown[name])));
  }
}
