// A field for several tags, which suggests those in use.
import { get, pause } from "./api.js";
import { button, h, icon, render } from "./dom.js";
import { scope } from "./domain-names.js";
import { count, tint } from "./format.js";
import { pop } from "./popup.js";

const mostSuggested = 6;
let serial = 0;

export class TagInput {
  #tags = [];
  #suggested = [];
  #active = -1; // the suggestion that Enter takes
  #search = null; // AbortController
  #chips = h("span", { className: "contents-only" });
  #input;
  #list;
  #onChange;
  #splits;

  // onChange gets the tags whenever the user adds or removes one. If splits is true, a comma ends a tag. A field for
  // existing tags must not split, because a tag can contain a comma.
  constructor(name, label, onChange = () => {}, { splits = true } = {}) {
    const id = `tag-input-${serial++}`;
    this.#onChange = onChange;
    this.#splits = splits;
    this.#list = h("ul", {
      id: `${id}-list`, className: "popup", popover: "manual", role: "listbox", ariaLabel: "Tags in use",
      onmousedown: (event) => event.preventDefault(), // keeps the focus in the input
    });
    this.#input = h("input", {
      id, name, autocomplete: "off", autocapitalize: "off", placeholder: "Type a tag",
      role: "combobox", ariaAutoComplete: "list", ariaExpanded: "false", "aria-controls": this.#list.id,
      oninput: () => this.#typed(), onkeydown: (event) => this.#pressed(event), onclick: () => this.#suggest(), onblur: () => this.#close(),
    });
    this.el = h("div", { className: "field" },
      h("label", { htmlFor: id }, label), h("div", { className: "tag-input" }, this.#chips, this.#input), this.#list);
  }

  // value includes a tag that is typed but not yet confirmed.
  get value() {
    return [...new Set([...this.#tags, this.#input.value.trim()])].filter(Boolean);
  }

  set value(tags) {
    this.#tags = [...new Set(tags)].filter(Boolean);
    render(this.#chips, this.#tags.map((tag) => button({
      className: "tag", style: tint(tag), "data-key": tag, ariaLabel: `Remove ${tag}`,
      onclick: () => this.#change(this.#tags.filter((other) => other !== tag)),
    }, h("bdi", {}, tag), icon("close"))));
  }

  // reset sets the tags and discards the typed text.
  reset(tags = []) {
    this.#input.value = "";
    this.value = tags;
  }

  #change(tags) {
    this.value = tags;
    this.#input.focus();
    this.#close();
    this.#onChange(this.#tags);
  }

  #add(...tags) {
    this.#input.value = "";
    this.#change([...this.#tags, ...tags]);
  }

  #typed() {
    const parts = this.#input.value.split(",");
    this.#offer(this.#suggested);
    if (this.#splits && parts.length > 1) this.#add(...parts.map((part) => part.trim()));
    else this.#suggest();
  }

  #pressed(event) {
    if (event.isComposing) return;
    const offered = this.#suggested.length;
    const chosen = this.#suggested[this.#active]?.tag ?? this.#input.value.trim();
    if (event.key === "Enter" && chosen) this.#add(chosen);
    else if (event.key === "Backspace" && !this.#input.value && !event.repeat) this.#change(this.#tags.slice(0, -1));
    else if (event.key === "Escape" && offered) this.#close();
    else if (event.key === "ArrowUp" && offered) this.#offer(this.#suggested, (this.#active > 0 ? this.#active : offered) - 1);
    else if (event.key === "ArrowDown" && offered) this.#offer(this.#suggested, (this.#active + 1) % offered);
    else if (event.key === "ArrowDown") this.#suggest();
    else return;
    event.preventDefault();
  }

  async #suggest() {
    this.#search?.abort();
    const { signal } = (this.#search = new AbortController());
    await pause(120); // for the next keystroke
    try {
      const q = this.#input.value.trim();
      const { tags } = await get(`v1/tags?${new URLSearchParams({ ...(q && { q }), ...scope() })}`, { signal, background: true });
      this.#offer(tags.filter(({ tag }) => !this.#tags.includes(tag)).sort((a, b) => b.links - a.links).slice(0, mostSuggested));
    } catch { /* the field works without suggestions */ }
  }

  #close() {
    this.#search?.abort();
    this.#offer([]);
  }

  #offer(suggested, active = -1) {
    this.#suggested = suggested;
    this.#active = active;
    render(this.#list, suggested.map(({ tag, links }, i) =>
      h("li", { role: "option", ariaSelected: String(i === active), onclick: () => this.#add(tag) }, h("bdi", {}, tag), h("small", {}, count(links)))));
    this.#input.ariaExpanded = String(suggested.length > 0);
    this.#input.ariaActiveDescendantElement = this.#list.children[active] ?? null;
    const box = this.#input.parentElement;
    this.#list.style.width = `${box.offsetWidth}px`;
    if (suggested.length) pop(this.#list, box);
    else if (this.#list.matches(":popover-open")) this.#list.hidePopover();
  }
}
