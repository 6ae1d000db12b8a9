// The health indicator in the header, and the banner about a lost connection.
import { isLed, note, spare } from "./cluster.js";
import { $, h, put, render } from "./dom.js";
import { clock } from "./format.js";
import { supply } from "./keyspace-card.js";
import { refresh } from "./router.js";

const known = { connection: "", error: null, cluster: null, node: "", keyspaces: [] };
let lostAt = null;

const noMajority = () => Boolean(known.cluster) && spare(known.cluster.nodes) < 0 && !isLed(known.cluster.nodes, known.cluster.leader);

// readLevel returns the query parameters for a read. Without a majority, the node can still show its own state.
export const readLevel = () => (noMajority() ? { consistency: "local" } : {});

// canPause is false until the last node has the command set with pauses.
export const canPause = () => !(known.cluster?.commands < 11);

// canSetDomainKeys is false until the last node knows the key space of a domain, and its aliases in lower case.
export const canSetDomainKeys = () => !(known.cluster?.commands < 13);

export function updateHealth(news) {
  const [before, couldPause] = [noMajority(), canPause()];
  Object.assign(known, news);
  const [state, text, href = "#cluster"] = assess(known);
  Object.assign($("health"), { href, title: known.error?.message ?? "" });
  $("health").dataset.state = state;
  document.body.classList.toggle("no-geoip", Boolean(known.cluster?.no_geoip));
  put($("health-text"), text);
  hideTooNew(known.cluster);

  const lost = known.connection === "lost";
  const back = lostAt && !lost;
  lostAt = lost ? (lostAt ?? new Date()) : null;
  document.body.classList.toggle("stale", lost);
  $("banner").hidden = !lost;
  if (lost) drawBanner(known);
  if (back) note("connected to the cluster again");
  if (back || before !== noMajority() || couldPause !== canPause()) refresh();
}

// hideTooNew hides the elements that need a command set (data-commands) until the last node has it.
function hideTooNew(cluster) {
  for (const el of document.querySelectorAll("[data-commands]")) el.hidden = cluster?.commands < Number(el.dataset.commands);
}

// assess returns the most urgent finding. "bad" means that someone needs to act.
function assess({ connection, cluster, keyspaces }) {
  const supplies = keyspaces.map(supply);
  if (connection === "lost") return ["bad", "Reconnecting"];
  if (connection === "wait") return ["unknown", "Not signed in"];
  if (!cluster) return ["unknown", "Connecting"];
  const sick = cluster.nodes.filter((n) => !n.healthy);
  if (cluster.nodes.some((n) => n.other_side)) return ["bad", "Cluster is split"];
  if (noMajority()) return ["bad", "No majority"];
  if (sick.length > 1) return ["bad", `${sick.length} nodes unhealthy`];
  if (sick.length) return ["bad", `${sick[0].id} is ${sick[0].applied_index ? "unhealthy" : "down"}`];
  if (keyspaces.some((k) => k.redemptions_lost)) return ["bad", "Codes blocked", "#vouchers"];
  if (supplies.includes("bad")) return ["bad", "Keys run out", "#keys"];
  if (!cluster.leader) return ["tight", "Election"];
  if (cluster.nodes.some((n) => n.commands > cluster.commands)) return ["tight", "Upgrading"];
  if (supplies.includes("tight")) return ["tight", "Keys run low", "#keys"];
  return ["good", "Healthy"];
}

function drawBanner({ cluster, node, error }) {
  const others = (cluster?.nodes ?? []).filter((n) => n.id !== node && /^https?:\/\//.test(n.http));
  render($("banner"),
    h("strong", {}, "Reconnecting."), ` No contact with ${node || "this node"} since ${clock(lostAt)}. The page shows an older state. `,
    error?.status && `${error.message}. `, // the node answers, but with an error
    others.length > 0 && ["Open this page at another node: ", others.map((n, i) => [i > 0 && " · ", h("a", { href: `${n.http}/ui/${location.hash}` }, n.id)]), "."]);
}
