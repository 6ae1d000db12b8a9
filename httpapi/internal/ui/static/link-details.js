// The page of one link, updated while it is open.
import { address, get } from "./api.js";
import { $, button, fact, h, icon, put, render } from "./dom.js";
import { fromID, idOf, linkPath, withParams } from "./domain-names.js";
import { follow } from "./follow.js";
import { bare, count, when } from "./format.js";
import { fault } from "./forms.js";
import { readLevel } from "./health.js";
import { deleteLink } from "./link-bulk.js";
import { editLink, togglePause } from "./link-edit.js";
import { redirects } from "./link-fields.js";
import { changeOwner } from "./link-owner.js";
import { copyLink, emblem, fate, nameOf, obstacle, shortLink, stateBadge, tagLink } from "./link-parts.js";
import { labels } from "./problem.js";
import { hashOf, lastHash, refresh, replace } from "./router.js";
import { rulesPanel } from "./rules.js";
import { mayChangeOwners } from "./session.js";
import { drawVisits } from "./visits.js";
import { rangeQuery } from "./visits-range.js";

let state = {}; // the key, the answer of load, and the error of a later one

export function showLink({ key, params, signal }) {
  if (key !== state.key) state = { key };
  draw();
  return follow(state, (options) => load(key, params, options), draw, signal);
}

async function load(key, params, options) {
  const level = readLevel();
  const read = (below) => get(linkPath(fromID(key), below, level), options);
  const path = (more) => linkPath(fromID(key), "/visits", { ...rangeQuery(params), ...level, ...more });
  const [link, stats, report] = await Promise.all([read(""), read("/stats"), get(path(), options)]);
  return { answer: { link, stats, report, path, params } };
}

function draw() {
  const { key, answer, error } = state;
  const link = [404, 410].includes(error?.status) ? null : answer?.link;
  $("to-links").href = lastHash("links");
  fault($("link-fault"), error);
  put($("link-title"), link ? nameOf(link) : key);
  render($("link-emblem"), link && emblem(link));
  render($("link-short"), link && [shortLink(link), stateBadge(link) || h("span", { className: "badge good" }, "Active"),
    h("span", { className: "target wide-only", title: link.url }, bare(link.url))]);
  put($("link-notice"), link?.deletes_at ? `This link has expired. ${fate(link)} To keep it, change its expiry.` : "");
  render($("link-actions"), link && actions(link));
  $("link-body").hidden = !link;
  if (!link) return;

  render($("link-facts"), facts(link));
  render($("link-rules"), rulesPanel(link));
  render($("link-qr"), qrCode(link));
  drawVisits($("link-body"), { ...answer, title: "Visits", name: key }, answer.params, (range) => replace(hashOf(`links/${key}`, range)));
}

// The second click of a double click on Pause would resume the link.
const actions = (link) => [
  button({ className: "primary", onclick: () => copyLink(link) }, icon("copy"), "Copy"),
  !link.read_only && [
    button({ onclick: () => editLink(link, refresh) }, icon("edit"), "Edit"),
    button({ onclick: ({ detail }) => detail < 2 && togglePause(link, refresh) }, icon(link.paused ? "play" : "pause"), link.paused ? "Resume" : "Pause"),
    button({ className: "danger", onclick: () => deleteLink(link, deleted, refresh) }, icon("trash"), "Delete"),
  ],
];

function deleted() {
  if ($("link").hidden) return refresh();
  replace(lastHash("links"));
  $("links-title").focus({ preventScroll: true }); // the link's row goes away
}

const facts = (link) => [
  fact(labels.url, h("a", { href: link.url, target: "_blank", rel: "noreferrer" }, link.url)),
  fact(labels.tags, link.tags ? h("div", { className: "tags" }, link.tags.map((tag) => tagLink(tag))) : "None"),
  fact(labels.not_before, when(link.not_before ?? link.created_at)),
  fact(labels.expires_at, link.expires_at ? when(link.expires_at) : "Never"),
  fact(labels.max_visits, link.max_visits ? `${count(link.visits_left)} of ${count(link.max_visits)} left` : "None"),
  fact(labels.redirect, redirects.get(link.redirect)),
  fact(labels.forward_query, link.forward_query ? "Yes" : "No"),
  fact(labels.password, link.has_password ? "Required" : "None"),
  (link.owner || mayChangeOwners()) && fact(labels.owner,
    link.owner ? h("a", { href: hashOf("links", { owner: link.owner }) }, h("bdi", {}, link.owner)) : "None", " ",
    mayChangeOwners() && button({ className: "plain tiny", ariaLabel: "Change the owner", title: "Change the owner", onclick: () => changeOwner(link, refresh) }, icon("edit"))),
  fact("Created", h("span", {}, when(link.created_at), by(link.created_by))),
  link.updated_at && fact("Changed", h("span", {}, when(link.updated_at), by(link.updated_by))),
];

const by = (name) => name && [" by ", h("bdi", {}, name)];

function qrCode(link) {
  if (["Expired", "Used up"].includes(obstacle(link))) return h("p", { className: "dim" }, "The link has ended, so it has no QR code.");
  const image = (format) => address(withParams(`${link.key}/qr`, { format, size: 1024, domain: link.domain ?? "default" })).href;
  return [
    h("img", { "data-key": idOf(link), alt: `QR code of ${link.short_url}`, width: 200, height: 200, src: image("svg") }),
    h("p", { className: "acts" }, ["png", "svg"].map((format) =>
      h("a", { className: "button", href: image(format), download: `${link.key}.${format}` }, icon("download"), format.toUpperCase()))),
  ];
}
