// The search, filters and order of the list of links. The address holds them.
import { $, button, h, icon, render } from "./dom.js";
import { tint } from "./format.js";
import { disclosure } from "./forms.js";
import { hashOf, replace } from "./router.js";
import { TagInput } from "./tag-input.js";

const form = $("search");
const names = ["search", "domain", "state", "owner", "from", "to", "order"]; // of controls and of parameters
const chipLabels = { domain: "Domain", state: "Status", owner: "Owner", from: "Created from", to: "Created until" };
const tagInput = new TagInput("tag", "Tags", (tags) => apply(tags), { splits: false });
let params = new URLSearchParams();
let typing = 0; // timer

$("filters").prepend(tagInput.el);
disclosure($("show-filters"));

// showFilter sets the controls from the address. It returns the order, and the filter in the terms of the API.
export function showFilter(wanted) {
  if (String(wanted) !== String(params)) { // otherwise the user may have typed more meanwhile
    for (const name of names) form.elements[name].value = wanted.get(name) ?? "";
    params = read(wanted.getAll("tag"), wanted.get("domain")); // the controls drop invalid values
    form.elements.order.value ||= "";
  }
  form.elements.domain.value = params.get("domain") ?? "";
  tagInput.value = params.getAll("tag");
  const chips = [...params].filter(([name]) => name === "tag" || name in chipLabels).map(chip);
  render($("chips"), chips, chips.length > 0 && button({ className: "plain small", onclick: () => drop(hashWithoutFilter()) }, "Clear all"));
  const { search, domain, state, owner, from, to, order = "newest" } = Object.fromEntries(params);
  const filter = { search, domain, state, owner, tags: params.getAll("tag"), created_since: midnight(from, 0), created_before: midnight(to, 1) };
  return { order, filter: Object.fromEntries(Object.entries(filter).filter(([, value]) => value?.length)) };
}

export const hashWithTag = (tag) => hashOf("links", params.has("tag", tag) ? params : [...params, ["tag", tag]]);

// hashWithoutFilter keeps the order, and the domain if it is the given one.
export const hashWithoutFilter = (domain) => hashOf("links", [...params].filter(([name, value]) => name === "order" || (name === "domain" && value === domain)));

// midnight returns the start of a day, or of a later one, in the user's time zone.
function midnight(date, daysLater) {
  if (!date) return "";
  const at = new Date(`${date}T00:00`);
  at.setDate(at.getDate() + daysLater);
  return at.toISOString();
}

function chip([name, value]) {
  const text = name === "tag" ? value : `${chipLabels[name]}: ${form.elements[name].selectedOptions?.[0]?.text ?? value}`;
  const others = [...params].filter(([n, v]) => n !== name || v !== value);
  return button({
    className: name === "tag" ? "tag" : "tag neutral", style: tint(value), ariaLabel: `Remove the filter ${text}`, onclick: () => drop(hashOf("links", others)),
  }, h("bdi", {}, text), icon("close"));
}

function drop(hash) {
  $("show-filters").focus(); // the clicked button goes away
  replace(hash);
}

// The domain may be one that the select lacks. It stays, so that the node can say what is wrong with it.
function read(tags, domain) {
  const values = names.filter((name) => form.elements[name].validity.valid).map((name) => [name, name === "domain" ? domain : form.elements[name].value.trim()]);
  return new URLSearchParams([...values, ...tags.map((tag) => ["tag", tag])].filter(([, value]) => value));
}

function apply(tags = params.getAll("tag"), domain = params.get("domain")) {
  clearTimeout(typing);
  typing = 0;
  params = read(tags, domain);
  if (!$("links").hidden) replace(hashOf("links", params));
}

form.addEventListener("input", ({ target }) => {
  if (!names.includes(target.name)) return;
  if (target.matches("select")) return apply(undefined, target.name === "domain" ? target.value : undefined);
  clearTimeout(typing);
  typing = setTimeout(apply, 200);
});

// Otherwise the next click could act on the selection of the earlier search.
form.addEventListener("focusout", () => typing && apply());

form.addEventListener("submit", (event) => event.preventDefault());

addEventListener("keydown", (event) => {
  if (event.key !== "/" || $("links").hidden || event.target.closest("input, select, dialog, [popover]")) return;
  event.preventDefault();
  form.elements.search.focus();
});
