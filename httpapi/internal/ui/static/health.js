// The health indicator in the header, and the banner about a lost connection or majority, a missing init, or a pause.
import { $, h, put, render } from "./dom.js";
import { note } from "./events.js";
import { clock, plural } from "./format.js";
import { isMajorityLost, updateMajority, wayOut } from "./majority.js";
import { refresh } from "./router.js";
import { learnSelf } from "./session.js";
import { condition, isLed, spare } from "./voters.js";
import { explain, paused } from "./warnings.js";

const known = { connection: "", error: null, heardAt: null, cluster: null, node: "" };

const noMajority = () => Boolean(known.cluster) && spare(known.cluster.nodes) < 0 && !isLed(known.cluster.nodes, known.cluster.leader);

const warning = (name) => known.cluster?.warnings?.find((w) => w.name === name);

const awaitsInit = () => Boolean(warning("KgsNotInitialized"));

// readLevel returns the query parameters for a read. Without a majority, the node can still show its own state.
export const readLevel = () => (noMajority() ? { consistency: "local" } : {});

// phase changes whenever the views must read their data again.
const phase = () => [known.connection === "lost", noMajority(), awaitsInit(), Boolean(warning(paused)), known.cluster?.steps?.length > 0].join();

export function updateHealth(news) {
  const before = { phase: phase(), lost: known.connection === "lost", awaitsInit: awaitsInit() };
  Object.assign(known, news);
  updateMajority(known.connection === "live" ? known.cluster : null);
  draw(known);

  const lost = known.connection === "lost";
  if (lost !== before.lost) note(lost ? `no contact with ${known.node || "this node"}` : "connected to the cluster again", lost ? "bad" : "");
  if (before.awaitsInit && !awaitsInit()) learnSelf();
  if (!lost && phase() !== before.phase) refresh();
}

function draw({ connection, error, cluster }) {
  const [state, text] = assess(known);
  $("health").title = error?.message ?? "";
  $("health").dataset.state = state;
  put($("health-text"), text);
  document.body.classList.toggle("no-geoip", Boolean(cluster?.no_geoip));
  document.body.classList.toggle("stale", connection === "lost");
  document.body.classList.toggle("uninitialized", awaitsInit());
  render($("banner"), banner(known));
  $("banner").hidden = !$("banner").firstChild;
}

// assess sums up the cluster's status. It is "bad" only if requests fail now. In the text, nodes come before warnings.
function assess({ connection, cluster }) {
  if (connection === "lost") return ["bad", "Reconnecting"];
  if (connection === "wait") return ["unknown", "Not signed in"];
  if (!cluster) return ["unknown", "Connecting"];
  if (noMajority()) return ["bad", "No majority"];
  if (awaitsInit()) return ["bad", "Not initialized"];

  const sick = cluster.nodes.filter((n) => !n.healthy);
  const state = cluster.warnings?.some((w) => w.requests_fail) ? "bad" : "tight";
  if (sick.length > 1) return [state, `${sick.length} nodes unhealthy`];
  if (sick.length) return [state, `${sick[0].id} is ${condition(sick[0])}`];
  if (!cluster.leader) return [state, "Election"];
  if (cluster.steps?.length) return [state, "Steps to finish"]; // a count would include those that kgs cannot see
  if (cluster.warnings?.length) return [state, plural(cluster.warnings.length, "warning")];
  return ["good", "Healthy"];
}

function banner({ connection, cluster, node, error, heardAt }) {
  const others = linksToOthers(cluster, node);
  if (isMajorityLost()) return [h("strong", {}, "No majority."), ` Most links still redirect, but nothing can be changed here. ${wayOut(node)} `, others];
  if (connection !== "lost") return connection === "live" && awaitedDecision();

  const reason = error?.status && `${error.message}. `; // the node answers, but with an error
  return [h("strong", {}, "Reconnecting."), ` No contact with ${node || "this node"} since ${clock(heardAt)}. The page shows an older state. `, reason, others];
}

// awaitedDecision offers only commands, because one click by mistake could make the cluster repeat keys.
function awaitedDecision() {
  if (awaitsInit()) return h("div", { className: "decision" }, explain(warning("KgsNotInitialized")));

  return warning(paused) && h("p", { className: "decision" }, h("strong", {}, "Small key spaces and redemptions are paused"),
    " after a long downtime, until an admin ends the pause. ", h("a", { href: "#cluster" }, "See how"));
}

function linksToOthers(cluster, node) {
  const others = (cluster?.nodes ?? []).filter((n) => n.id !== node && /^https?:\/\//.test(n.http));
  const links = others.map((n, i) => [i > 0 && " · ", h("a", { href: `${n.http}/ui/${location.hash}` }, n.id)]);
  return links.length > 0 && ["Open this page at another node: ", links, "."];
}
