// Tags: list, rename, delete.
import { getIndexed } from "./api.js";
import { $, button, h, icon, neighbor, put, render } from "./dom.js";
import { scope } from "./domain-names.js";
import { follow } from "./follow.js";
import { count, plural } from "./format.js";
import { fault, field, verbatim } from "./forms.js";
import { readLevel } from "./health.js";
import { tagLink } from "./link-parts.js";
import { askWithPlan } from "./link-plan.js";
import { openMenu } from "./popup.js";
import { labels, mistake } from "./problem.js";
import { hashOf, refresh, replace } from "./router.js";
import { may } from "./session.js";

const mostShown = 500;
const deletePath = "v1/tags/delete";
const state = { tags: null, error: null, percent: null }; // percent of the index, while the cluster builds it
const search = $("tag-search");
let typing = 0; // timer

export function showTags({ params, signal }) {
  const q = params.get("q") ?? "";
  if (document.activeElement !== search) search.value = q;

  function building(percent) {
    state.percent = percent;
    draw();
  }
  return follow(state, (options) => find(q, { ...options, building }), draw, signal);
}

function draw() {
  const { q, more, error, percent } = state;
  const tags = state.tags ?? [];
  const most = Math.max(...tags.map(({ links }) => links));
  const amount = more ? `The first ${count(tags.length)}; search for others` : plural(tags.length, "tag");
  fault($("tags-fault"), error);
  put($("tag-count"), percent === null ? (state.tags ? amount : "") : `Counting for the first time: ${percent} %`);
  render($("tag-list"), tags.toSorted((a, b) => a.tag.localeCompare(b.tag)).map((entry) => item(entry, most)));
  render($("no-tags"), state.tags?.length === 0 && [icon("tag"), h("p", {}, q ? "No tags match." : "No tags yet. Add some when you create or edit a link.")]);
}

async function find(q, options) {
  const tags = [];
  let cursor = "";
  do {
    const query = new URLSearchParams({ ...(q && { q }), ...(cursor && { cursor }), limit: mostShown - tags.length, ...scope(), ...readLevel() });
    const answer = await getIndexed(`v1/tags?${query}`, options);
    tags.push(...answer.tags);
    cursor = answer.next_cursor;
  } while (cursor && tags.length < mostShown);
  return { q, tags, more: Boolean(cursor), percent: null };
}

function item({ tag, links }, most) {
  const actions = [
    { text: "Rename", symbol: "edit", run: () => rename(tag) },
    { text: "Delete", symbol: "trash", danger: true, run: () => remove(tag) },
  ];
  return h("li", { className: "item", "data-key": tag },
    h("div", { className: "what" }, tagLink(tag)),
    h("span", { className: "amount", style: `--share: ${links / most}` }, plural(links, "link")),
    h("a", { className: "button plain", href: hashOf("visits", { tag }), ariaLabel: `Visits of ${tag}`, title: "Visits" }, icon("chart")),
    may("write") && button({
      className: "plain", ariaLabel: `Actions for ${tag}`, ariaHasPopup: "menu", onclick: (event) => openMenu(event.currentTarget, actions),
    }, icon("more")));
}

function targetOf(tag) {
  function done(complete) {
    if (complete) neighbor($("tag-list"), tag).focus();
    refresh();
  }
  return { filter: { tag }, done };
}

function rename(tag) {
  const body = field(labels.to, { name: "to", value: tag, ...verbatim, autofocus: true }, "If the name is in use, the two tags merge.");
  const input = body.control;
  function changes() {
    const to = input.value.trim();
    if (!to || to === tag) throw mistake("to", "enter a different name");
    return { to };
  }
  const title = () => `Rename the tag ${tag}`;
  askWithPlan({ ...targetOf(tag), path: "v1/tags/rename", firstPath: deletePath, title, body, action: "Rename", changes, found: "will change", did: "Renamed the tag on" });
  input.select();
}

function remove(tag) {
  const body = h("p", {}, "No link is deleted.");
  const title = () => `Delete the tag ${tag}?`;
  askWithPlan({ ...targetOf(tag), path: deletePath, title, body, action: "Delete tag", danger: true, will: "lose the tag", did: "Removed the tag from" });
}

search.addEventListener("input", () => {
  const q = search.value.trim();
  clearTimeout(typing);
  typing = setTimeout(() => { if (!$("tags").hidden) replace(hashOf("tags", q && { q })); }, 200);
});
