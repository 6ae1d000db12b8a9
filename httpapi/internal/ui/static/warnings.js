// The cluster's lists of what needs a person: its warnings, and the steps after a disaster. The page adds nothing to them.
import { address } from "./api.js";
import { $, button, h, icon, put, render } from "./dom.js";
import { plural, quote, when } from "./format.js";
import { copy } from "./save.js";
import { token } from "./token.js";

const mostShown = 5;

let known = {};
let showsAll = false;

export const paused = "KgsPausedAfterDowntime";

export const warningsOf = (k) => known.warnings?.filter((w) => w.keyspace === k.name || (w.name === paused && k.pause && !k.retired)) ?? [];

// updateWarnings takes the cluster's latest status.
export function updateWarnings({ warnings, steps, steps_done: stepsDone, warnings_incomplete: isIncomplete, warnings_limited: isLimited }) {
  const news = { warnings, steps, stepsDone, isIncomplete, isLimited };
  if (JSON.stringify(known) === JSON.stringify(news)) return;

  known = news;
  draw();
  document.dispatchEvent(new Event("kgs-warnings"));
}

document.addEventListener("kgs-token", draw);

function draw() {
  const { warnings = [], steps, stepsDone = [], isIncomplete, isLimited } = known;
  const shown = showsAll ? warnings : warnings.slice(0, mostShown);
  const isClear = known.warnings && !isIncomplete && !isLimited;

  put($("warning-count"), warnings.length > 0 ? plural(warnings.length, "warning") : isClear ? "no warnings" : "");
  render($("steps"), steps?.length > 0 && [
    h("div", { className: "item" }, h("div", { className: "what" }, h("h2", {}, "Steps after lost writes"),
      h("p", { className: "dim" }, "Keep their order. kgs checks off the steps that it can see. The others stay open until you confirm them in the last step."))),
    h("ol", { className: "warnings steps" }, [...steps, ...stepsDone].sort((a, b) => a.number - b.number).map((step, i) => stepItem(step, i + 1, stepsDone.includes(step)))),
  ]);
  render($("warnings"),
    shown.length > 0 && warningList(shown, (w) => w.keyspace && h("a", { href: `#keys/${w.keyspace}` }, `Open ${w.keyspace}`)),
    warnings.length > mostShown && h("p", { className: "item", "data-key": "more" },
      button({ className: "plain small", onclick: toggle }, showsAll ? "Show fewer" : `Show all ${warnings.length}`)),
    isLimited && h("p", { className: "item dim", "data-key": "limited" }, "You see only some warnings, because your access is limited to a domain or a key space."),
    isIncomplete && h("p", { className: "item warn", "data-key": "incomplete" }, "The list of warnings is incomplete: a node does not answer, or is behind."));
}

const stepItem = (step, number, isDone) => h("li", { className: "item", "data-key": number, "data-state": isDone && "done" },
  h("div", { className: "what" }, paragraph(step, "TOKEN_FILE")),
  isDone && h("span", { className: "badge good" }, "Done"));

function toggle() {
  showsAll = !showsAll;
  draw();
}

// warningList shows each warning with the commands that help. link may add a link to a warning.
export const warningList = (warnings, link = () => null) => h("ul", { className: "warnings", role: "list", ariaLabel: "Warnings" },
  warnings.map((w) => h("li", { className: "item", "data-state": w.requests_fail ? "bad" : "tight", "data-key": [w.name, w.node, w.keyspace].join(" ") },
    icon("alert"),
    explain(w),
    h("p", { className: "about" }, h("span", {}, w.name), link(w)))));

// explain lays out a warning. A node of release 0.15.0 sends no parts.
export function explain({ message, command: line, parts = { headline: message, advice: [{ command: line }] }, node, keyspace }) {
  const tokenFile = parts.advice.some((a) => / FILE\b/.test(a.command)) ? "TOKEN_FILE" : "FILE"; // two files must not have one name
  return h("div", { className: "what" },
    h("p", { className: "message" }, prose(capitalize(parts.headline, [node, keyspace, "kgs"]))),
    parts.cause && h("p", { className: "cause" }, parts.cause),
    parts.advice.map((a) => paragraph(a, tokenFile)));
}

const paragraph = ({ text, command: line }, tokenFile) => [text && h("p", { className: "advice" }, prose(text)), line && command(line, tokenFile)];

// prose shows the times of a text in the user's zone, and its flags and quoted commands as code.
const prose = (text) => text.split(/(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ|(?<= )--[a-z-]+|'kgs [^']+')/)
  .map((part, i) => (i % 2 === 0 ? part : /^\d/.test(part) ? when(part) : h("code", {}, part.replaceAll("'", ""))));

// capitalize leaves a text alone that begins with one of these names.
function capitalize(text, names) {
  const [first] = /^[\w.-]*/.exec(text);
  return /^[a-z]+$/.test(first) && !names.includes(first) ? text[0].toUpperCase() + text.slice(1) : text;
}

// addressed makes a command reach this cluster, unless it calls none. Flags end before a redirection.
function addressed(line, tokenFile) {
  if (!/^kgs (?!help|serve|tls|health)/.test(line) || / --data-dir\b/.test(line)) return line;

  let flags = / --addr\b/.test(line) ? "" : ` --addr ${quote(address("").href.replace(/\/$/, ""))}`;
  if (token.get()) flags += ` --token-file ${tokenFile}`;
  return line.replace(/(?= -- | [<>|#]|$)/, () => flags);
}

// A browser would break the line after the dashes of a flag, so each word is an element.
export function command(line, tokenFile = "FILE") {
  const text = addressed(line, tokenFile);
  return h("p", { className: "command" }, h("code", {}, text.split(" ").map((word, i) => [i > 0 && " ", h("span", {}, word)])),
    button({ className: "plain tiny", ariaLabel: `Copy ${text}`, title: "Copy", onclick: () => copy(text, "the command") }, icon("copy")));
}
