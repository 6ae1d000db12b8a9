// The parts that all tables have in common.
import { button, h, icon } from "./dom.js";
import { openMenu } from "./popup.js";

export const cell = (name, ...content) => h("td", { className: `col-${name}` }, ...content);

// menuCell ends a row. items returns what openMenu takes.
export const menuCell = (name, items) => cell("menu", button({
  className: "plain", ariaLabel: `Actions for ${name}`, ariaHasPopup: "menu", onclick: (event) => openMenu(event.currentTarget, items()),
}, icon("more")));

// trait is an icon beside a name.
export const trait = (symbol, name) => h("span", { className: "trait", role: "img", ariaLabel: name, title: name }, icon(symbol));

// pager takes a function for each direction that has a page.
export const pager = (range, previous, next) => (previous || next) && h("nav", { className: "pager", ariaLabel: "Pages" },
  h("span", { className: "dim" }, range),
  button({ className: "small", disabled: !previous, onclick: previous }, "Previous"),
  button({ className: "small", disabled: !next, onclick: next }, "Next"));
