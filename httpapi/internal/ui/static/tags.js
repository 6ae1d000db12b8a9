// Tags: list, rename, delete.
import { getIndexed } from "./api.js";
import { ask } from "./dialog.js";
import { $, button, h, icon, neighbor, put, render } from "./dom.js";
import { scope } from "./domain-names.js";
import { count, plural } from "./format.js";
import { fault } from "./forms.js";
import { readLevel } from "./health.js";
import { tagLink } from "./link-parts.js";
import { openMenu } from "./popup.js";
import { labels, mistake } from "./problem.js";
import { hashOf, refresh, replace } from "./router.js";
import { may } from "./session.js";
import { inSteps } from "./steps.js";

const mostShown = 500;
const search = $("tag-search");
let typing = 0; // timer

export async function showTags({ params, signal }) {
  const q = params.get("q") ?? "";
  if (document.activeElement !== search) search.value = q;
  try {
    const { tags, more } = await find(q, signal);
    const most = Math.max(...tags.map(({ links }) => links));
    fault($("tags-fault"), null);
    put($("tag-count"), more ? `The first ${count(tags.length)}; search for others` : plural(tags.length, "tag"));
    render($("tag-list"), tags.sort((a, b) => a.tag.localeCompare(b.tag)).map((entry) => item(entry, most)));
    render($("no-tags"), !tags.length && [icon("tag"), h("p", {}, q ? "No tags match." : "No tags yet. Add some when you create or edit a link.")]);
  } catch (error) {
    if (!signal.aborted) fault($("tags-fault"), error);
  }
}

async function find(q, signal) {
  const building = (percent) => put($("tag-count"), `Counting for the first time: ${percent} %`);
  const tags = [];
  let cursor = "";
  do {
    const query = new URLSearchParams({ ...(q && { q }), ...(cursor && { cursor }), limit: mostShown - tags.length, ...scope(), ...readLevel() });
    const answer = await getIndexed(`v1/tags?${query}`, { signal, building });
    tags.push(...answer.tags);
    cursor = answer.next_cursor;
  } while (cursor && tags.length < mostShown);
  return { tags, more: Boolean(cursor) };
}

function item({ tag, links }, most) {
  const actions = [
    { text: "Rename", symbol: "edit", run: () => rename(tag, links) },
    { text: "Delete", symbol: "trash", danger: true, run: () => remove(tag, links) },
  ];
  return h("li", { className: "item", "data-key": tag },
    h("div", { className: "what" }, tagLink(tag)),
    h("span", { className: "amount", style: `--share: ${links / most}` }, plural(links, "link")),
    h("a", { className: "button plain", href: hashOf("visits", { tag }), ariaLabel: `Visits of ${tag}`, title: "Visits" }, icon("chart")),
    may("write") && button({
      className: "plain", ariaLabel: `Actions for ${tag}`, ariaHasPopup: "menu", onclick: (event) => openMenu(event.currentTarget, actions),
    }, icon("more")));
}

const after = (tag) => (complete) => {
  if (complete) neighbor($("tag-list"), tag).focus();
  refresh();
};

function rename(tag, links) {
  const input = h("input", { name: "to", value: tag, autocomplete: "off", autocapitalize: "off" });
  function request() {
    const to = input.value.trim();
    if (!to || to === tag) throw mistake("to", "enter a different name");
    return { tag, to };
  }
  ask({
    title: `Rename the tag ${tag}`,
    body: h("label", { className: "field" }, labels.to, input, h("small", {}, `This changes ${plural(links, "link")}. If the name is in use, the two tags merge.`)),
    action: "Rename",
    work: inSteps({ path: "v1/tags/rename", request, verb: "Renamed the tag on", done: after(tag) }),
  });
  input.select();
}

function remove(tag, links) {
  ask({
    title: `Delete the tag ${tag}?`,
    body: h("p", {}, `This removes the tag from ${plural(links, "link")}. No link is deleted.`),
    action: "Delete tag",
    danger: true,
    work: inSteps({ path: "v1/tags/delete", request: () => ({ tag }), verb: "Removed the tag from", done: after(tag) }),
  });
}

search.addEventListener("input", () => {
  const q = search.value.trim();
  clearTimeout(typing);
  typing = setTimeout(() => { if (!$("tags").hidden) replace(hashOf("tags", q && { q })); }, 200);
});
