// The cluster's list of what needs a person. The page shows it as it is, and adds nothing to it.
import { $, button, h, icon, put, render } from "./dom.js";
import { plural } from "./format.js";
import { copy } from "./save.js";

const mostShown = 5;

let known = {};
let showsAll = false;

export const warningsOf = (keyspace) => known.warnings?.filter((w) => w.keyspace === keyspace.name) ?? [];

// updateWarnings takes the cluster's latest status.
export function updateWarnings({ warnings, warnings_incomplete: isIncomplete, warnings_limited: isLimited }) {
  if (JSON.stringify(known) === JSON.stringify({ warnings, isIncomplete, isLimited })) return;

  known = { warnings, isIncomplete, isLimited };
  draw();
  document.dispatchEvent(new Event("kgs-warnings"));
}

function draw() {
  const { warnings = [], isIncomplete, isLimited } = known;
  const shown = showsAll ? warnings : warnings.slice(0, mostShown);
  const isClear = known.warnings && !isIncomplete && !isLimited;

  put($("warning-count"), warnings.length > 0 ? plural(warnings.length, "warning") : isClear ? "no warnings" : "");
  render($("warnings"),
    shown.length > 0 && warningList(shown, (w) => w.keyspace && h("a", { href: `#keys/${w.keyspace}` }, `Open ${w.keyspace}`)),
    warnings.length > mostShown && h("p", { className: "item", "data-key": "more" },
      button({ className: "plain small", onclick: toggle }, showsAll ? "Show fewer" : `Show all ${warnings.length}`)),
    isLimited && h("p", { className: "item dim", "data-key": "limited" }, "You see only some warnings, because your access is limited to a domain or a key space."),
    isIncomplete && h("p", { className: "item warn", "data-key": "incomplete" }, "The list of warnings is incomplete: a node does not answer, or is behind."));
}

function toggle() {
  showsAll = !showsAll;
  draw();
}

// warningList shows each warning with the command that helps. link may add a link to a warning.
export const warningList = (warnings, link = () => null) => h("ul", { className: "warnings", role: "list", ariaLabel: "Warnings" },
  warnings.map((w) => h("li", { className: "item", "data-state": w.requests_fail ? "bad" : "tight", "data-key": [w.name, w.node, w.keyspace].join(" ") },
    icon("alert"),
    h("div", { className: "what" },
      h("p", { className: "message" }, sentence(w)),
      w.command && command(w.command)),
    h("p", { className: "about" }, h("span", {}, w.name), link(w)))));

// sentence begins with a capital letter, unless it begins with a name.
function sentence({ message, node, keyspace }) {
  const [first] = /^[\w.-]*/.exec(message);
  return /^[a-z]+$/.test(first) && ![node, keyspace, "kgs"].includes(first) ? message[0].toUpperCase() + message.slice(1) : message;
}

// A browser would break the line after the dashes of a flag, so each word is an element.
const command = (text) => h("p", { className: "command" }, h("code", {}, text.split(" ").map((word, i) => [i > 0 && " ", h("span", {}, word)])),
  button({ className: "plain tiny", ariaLabel: `Copy ${text}`, title: "Copy", onclick: () => copy(text, "the command") }, icon("copy")));
