// The selected links, and the bar with the actions for them.
import { $, put } from "./dom.js";
import { idOf } from "./domain-names.js";
import { count, plural } from "./format.js";
import { changeExpiry, changeTags, deleteLinks, pauseLinks, resumeLinks } from "./link-bulk.js";
import { changeOwners } from "./link-owner.js";
import { retarget } from "./link-retarget.js";
import { toast } from "./notify.js";
import { mayChange } from "./session.js";

const mostKeys = 1000; // that the API accepts

// A Selection is a set of keys, which can span pages, or everything that matches the filter.
export class Selection {
  #keys = new Set();
  #everything = false;
  #onPage = []; // the keys that can be selected
  #matching = null;
  #last = ""; // where a click with Shift starts its range
  #redraw;

  // redraw runs when the user changes the selection, and reload after an action.
  constructor(redraw, reload) {
    this.#redraw = redraw;
    $("select-page").onclick = ({ target }) => this.#set(this.#onPage, target.checked);
    $("select-matching").onclick = () => {
      this.#everything = true;
      redraw();
      $("bulk-tags").focus();
    };
    const end = () => {
      this.clear();
      redraw();
      $("links-title").focus({ preventScroll: true });
    };
    $("select-none").onclick = end;
    const actions = { tags: changeTags, expiry: changeExpiry, owner: changeOwners, retarget, pause: pauseLinks, resume: resumeLinks, delete: deleteLinks };
    for (const [name, action] of Object.entries(actions)) {
      $(`bulk-${name}`).onclick = () => action(this.target(), (complete) => {
        if (complete && name === "delete") end();
        reload();
      });
    }
  }

  get isEmpty() { return !this.#everything && this.#keys.size === 0; }

  has(link) {
    return this.#everything ? mayChange(link) : this.#keys.has(idOf(link));
  }

  clear() {
    this.#keys.clear();
    this.#everything = false;
  }

  remove(key) {
    this.#keys.delete(key);
  }

  // follow drops the links that an action has moved off the page, so that the next action does not change them unseen.
  // isOnlyPage says that links are all that match now.
  follow(links, isOnlyPage) {
    const shown = links.filter(mayChange).map((link) => idOf(link));
    const kept = this.#everything ? shown : [...this.#keys].filter((key) => shown.includes(key) || (!isOnlyPage && !this.#onPage.includes(key)));
    this.#keys = new Set(kept);
    this.#everything &&= !isOnlyPage;
  }

  toggle(key, { target, shiftKey }) {
    const ends = [key, shiftKey && this.#onPage.includes(this.#last) ? this.#last : key].map((end) => this.#onPage.indexOf(end));
    this.#last = key;
    this.#set(this.#onPage.slice(Math.min(...ends), Math.max(...ends) + 1), target.checked);
  }

  // show updates the bar for the links of a page. matching is {filter, amount} if there are other pages.
  show(links, matching) {
    this.#onPage = links.filter(mayChange).map((link) => idOf(link));
    this.#matching = matching ?? this.#matching;
    const here = links.filter((link) => this.has(link)).length;
    const wholePage = here > 0 && here === this.#onPage.length;
    Object.assign($("select-page"), { checked: wholePage, indeterminate: here > 0 && !wholePage });
    $("bulk").hidden = this.isEmpty;
    put($("selected"), this.#everything ? `All selected: ${this.#matching.amount}` : `${count(this.#keys.size)} selected`);
    $("select-matching").hidden = this.#everything || !matching;
    put($("select-matching"), `Select all (${matching?.amount})`);
  }

  #set(keys, selected) {
    if (this.#everything) this.#keys = new Set(this.#onPage);
    this.#everything = false;
    for (const key of keys) {
      if (!selected) this.#keys.delete(key);
      else if (this.#keys.size < mostKeys) this.#keys.add(key);
      else toast(`For more than ${count(mostKeys)} links, filter the list and select all.`);
    }
    this.#redraw();
  }

  // target returns {filter, amount}.
  target() {
    return this.#everything ? this.#matching : { filter: { keys: [...this.#keys] }, amount: plural(this.#keys.size, "link") };
  }
}
