// The nodes: leader, health, upkeep and log positions.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { $, arrange, button, fact, h, put, render } from "./dom.js";
import { age, bytes, clock, count, day, span } from "./format.js";
import { announce, toast } from "./notify.js";
import { may } from "./session.js";

const cards = new Map(); // by node id
const pace = []; // log entries per second, one value per event
const paces = 120;
let before = null; // the previous event
let at = 0; // when it arrived

// The same thresholds as in `kgs cluster status`: log entries, and milliseconds.
const lagging = 1000;
const silent = 3000;

export function updateCluster(status, node) {
  const now = performance.now();
  const nodes = status.nodes.toSorted((a, b) => a.id.localeCompare(b.id, "en", { numeric: true }));
  headline(status, nodes);
  put($("verdict"), tolerance(nodes, status.leader));
  $("verdict").dataset.state = spare(nodes) < 0 ? "bad" : spare(nodes) === 0 ? "tight" : "good";
  const newest = newestApplied(status, nodes);
  const mixed = new Set(nodes.map((n) => n.version).filter(Boolean)).size > 1;
  for (const n of nodes) {
    const c = card(n, status.leader, newest, now);
    c.lag.classList.toggle("warn", n.healthy && newest - n.applied_index > lagging);
    c.contact.classList.toggle("warn", n.healthy && n.id !== status.leader && n.last_contact_ms > silent);
    c.version.classList.toggle("warn", mixed);
    render(c.upkeep, upkeep(n, status.warnings ?? []));
  }
  for (const [id, c] of cards) {
    if (nodes.some((n) => n.id === id)) continue;
    c.el.remove();
    cards.delete(id);
    note(`${id} left the cluster`);
  }
  arrange($("nodes"), nodes.map((n) => cards.get(n.id).el));
  put($("cluster-id"), status.cluster_id);
  put($("seen-from"), ` as ${node} sees it`);
  changes(status, nodes);
  drawPace(newest, now);
  before = { status, nodes, newest };
  at = now;
}

function headline(status, nodes) {
  const leader = status.nodes.find((n) => n.id === status.leader);
  const el = $("leads");
  el.dataset.state = !leader ? "election" : leader.healthy ? "led" : "headless";
  put(el, !leader ? (spare(nodes) < 0 ? "No leader" : "No leader: election in progress") : leader.healthy ? `${leader.id} leads` : leader.applied_index > 0 ? `${leader.id} leads, but is unhealthy` : `${leader.id} was the leader and does not answer`);
  put($("term"), `term ${count(status.term)}`);
}

// tolerance says how many nodes can fail before writes stop.
function tolerance(nodes, leader) {
  const voters = nodes.filter((n) => n.role !== "nonvoter");
  const sick = voters.filter((n) => !n.healthy).map((n) => n.id);
  const healthy = voters.length - sick.length;
  const left = spare(nodes);
  const more = left === 1 ? "1 more node" : `${left} more nodes`;
  const names = sick.length > 1 ? `${sick.slice(0, -1).join(", ")} and ${sick.at(-1)}` : sick[0];
  const unhealthy = `${names} ${sick.length > 1 ? "are" : "is"} unhealthy`;
  if (left < 0 && isLed(nodes, leader)) return `no node can be lost: ${healthy} of ${voters.length} voters are healthy (${unhealthy})`;
  if (left < 0) return `no majority: ${healthy} of ${voters.length} voters are healthy, writes wait (${unhealthy})`;
  if (left === 0 && sick.length > 0) return `${unhealthy}, so one more failure stops all writes`;
  if (voters.length === 1) return "one failure stops all writes: there is only one voter; add nodes to have 3 or 5";
  if (left === 0) return `one failure stops all writes: all ${voters.length} voters are needed; add nodes to have 3 or 5`;
  if (sick.length > 0) return `can lose ${more}; ${unhealthy}`;
  return `can lose ${more}`;
}

// isLed reports whether the leader and most voters answer. They may commit even if they are unhealthy.
export function isLed(nodes, leader) {
  const voters = nodes.filter((n) => n.role !== "nonvoter");
  const answering = voters.filter(hasAnswered);
  return answering.length > voters.length / 2 && answering.some((n) => n.id === leader);
}

// hasAnswered also looks at the version, because a new node has applied nothing yet.
const hasAnswered = (n) => n.healthy || n.applied_index > 0 || Boolean(n.version);

// condition says in a word or two how a node is.
export function condition(n) {
  if (n.healthy) return "healthy";
  if (!hasAnswered(n)) return "down";
  return n.catch_up === "running" ? "catching up" : "unhealthy";
}

// spare returns how many voters can fail before the majority is lost.
export function spare(nodes) {
  const voters = nodes.filter((n) => n.role !== "nonvoter");
  return voters.filter((n) => n.healthy).length - (Math.floor(voters.length / 2) + 1);
}

// newestApplied returns the leader's applied index, or the highest one without a leader.
function newestApplied(status, nodes) {
  const leader = nodes.find((n) => n.id === status.leader && n.healthy);
  return leader ? leader.applied_index : Math.max(0, ...nodes.map((n) => n.applied_index));
}

function card(n, leader, newest, now) {
  let c = cards.get(n.id);
  if (!c) cards.set(n.id, (c = newCard(n)));
  const answered = hasAnswered(n);
  const state = !answered ? "down" : !n.healthy ? "sick" : n.id === leader ? "leader" : "well";
  c.el.dataset.state = state;
  c.lead.hidden = state !== "well" || n.role === "nonvoter" || !leader;
  put(c.role, n.role);
  put(c.state, condition(n));
  const split = n.other_side && `Another side of this cluster runs on ${n.other_side} since a recovery. Stop one side, and let its nodes rejoin.`;
  const slow = n.healthy && n.slow_write_ms && `Slow disk: its latest write to the log took ${count(n.slow_write_ms)} ms.`;
  put(c.problem, [split, slow, n.problem].filter(Boolean).join(" "));
  c.problem.hidden = !split && !slow && !n.problem;
  if (answered) {
    Object.assign(c, { applied: n.applied_index, seen: now });
    put(c.index, count(n.applied_index));
    put(c.lag, n.id === leader ? "–" : count(Math.max(0, newest - n.applied_index)));
    put(c.contactName, "last leader contact");
    put(c.contact, n.id === leader ? "–" : `${ago(n.last_contact_ms)} ago`);
    put(c.version, n.version ?? "");
  } else {
    put(c.index, c.applied ? `last known: ${count(c.applied)}` : "not known");
    put(c.lag, c.applied ? `at least ${count(Math.max(0, newest - c.applied))}` : "not known");
    put(c.contactName, "last seen");
    put(c.contact, c.seen ? `${span((now - c.seen) / 1000)} ago` : "before you opened this page");
  }
  put(c.http, n.http.replace(/^https?:\/\//, ""));
  if (/^https?:\/\//.test(n.http)) c.http.href = `${n.http}/ui/`;
  return c;
}

// upkeep returns what an operator must watch on a node, and marks what a warning is about. A node that does not answer
// reports none of it, and neither does any node to a limited token.
function upkeep(n, warnings) {
  if (!n.disk_total_bytes && !n.last_backup_at && !n.certificate_expires_at) return [];

  const row = (name, alerts, value) => {
    const isWarned = warnings.some((w) => w.node === n.id && w.name.startsWith(alerts));
    return fact(name, h("span", { className: isWarned ? "warn" : !value && "dim" }, value || "none"));
  };
  return [
    n.disk_total_bytes && row("free disk", "KgsDisk", `${bytes(n.disk_free_bytes ?? 0)} of ${bytes(n.disk_total_bytes)}`),
    row("last backup", "KgsBackup", n.last_backup_at && age(n.last_backup_at)),
    row("certificate ends", "KgsCertificate", n.certificate_expires_at && day(n.certificate_expires_at)),
  ];
}

const ago = (ms) => (ms < 1000 ? `${count(ms)} ms` : span(ms / 1000));

function newCard(n) {
  const c = {
    role: h("span", { className: "role" }), state: h("strong", { className: "state" }), problem: h("p", { className: "problem" }),
    index: h("dd"), lag: h("dd"), contactName: h("dt"), contact: h("dd"), version: h("dd", { className: "mono" }), http: h("a", { className: "mono" }),
    upkeep: h("dl", { className: "facts upkeep" }),
    lead: button({ className: "small", ariaLabel: `Make leader: ${n.id}`, onclick: () => makeLeader(n.id) }, "Make leader"),
  };
  const row = (name, dd) => h("div", {}, typeof name === "string" ? h("dt", {}, name) : name, dd);
  c.el = h("li", { className: "node" },
    h("header", {}, h("h2", {}, n.id), c.role, c.state),
    c.problem,
    c.upkeep,
    h("dl", { className: "facts" },
      row("applied index", c.index), row("entries behind", c.lag), row(c.contactName, c.contact),
      row("version", c.version), row("web UI", h("dd", {}, c.http))),
    h("p", { "data-needs": "admin", hidden: !may("admin") }, c.lead));
  c.el.dataset.node = n.id;
  return c;
}

function makeLeader(id) {
  ask({
    title: `Make ${id} the leader?`,
    body: h("p", {}, "Writes wait for a moment while the leader hands over."),
    action: "Make leader",
    async work() {
      await call("POST", "v1/cluster/transfer", { to: id });
      toast(`${id} is the leader`);
      return $("cluster-title");
    },
  });
}

// changes notes what differs from the previous event.
function changes(status, nodes) {
  if (!before) {
    note(`opened: ${status.leader ? `${status.leader} leads` : "no leader"}, term ${count(status.term)}`, "quiet");
    return;
  }
  for (const n of nodes) {
    const old = before.nodes.find((o) => o.id === n.id);
    if (!old) note(`${n.id} joined`);
    else if (old.healthy && !n.healthy) note(`${n.id} is ${condition(n)}: ${n.problem ?? "it does not answer"}`, "bad");
    else if (!old.healthy && n.healthy) note(`${n.id} is healthy again`);
    if (old && (old.role === "nonvoter") !== (n.role === "nonvoter")) note(`${n.id} is now a ${n.role === "nonvoter" ? "non-voter" : "voter"}`);
  }
  if (!status.leader) {
    if (before.status.leader || vacancy(nodes) !== vacancy(before.nodes)) note(vacancy(nodes), "bad");
    return;
  }
  if (status.leader === before.status.leader && status.term === before.status.term) return;
  if (status.leader !== before.status.leader) note(`${status.leader} was elected leader, term ${count(status.term)}`, "lead");
  else note(`${status.leader} is the leader again, term ${count(status.term)}`, "lead");
}

const vacancy = (nodes) => (spare(nodes) < 0 ? "no leader: too few voters are healthy" : "no leader: election in progress");

const kept = 50; // lines of the history

// note adds a line to the history.
export function note(text, kind = "") {
  const list = $("history");
  list.prepend(h("li", { className: kind }, h("time", {}, clock()), h("span", {}, text)));
  while (list.children.length > kept) list.lastChild.remove();
  if (kind !== "quiet") announce(text);
}

function drawPace(newest, now) {
  if (before && newest >= before.newest && now > at) pace.push(((newest - before.newest) * 1000) / (now - at));
  if (pace.length > paces) pace.shift();
  const last = pace.at(-1) ?? 0;
  put($("pace"), count(last < 10 ? Number(last.toFixed(1)) : Math.round(last)));
  const top = Math.max(1, ...pace);
  const points = pace.map((v, i) => `${(240 * (paces - pace.length + i)) / (paces - 1)},${46 - 43 * (v / top)}`);
  const [area, line] = $("spark").children;
  line.setAttribute("d", points.length > 1 ? `M${points.join("L")}` : "");
  area.setAttribute("d", points.length > 1 ? `M${points[0].split(",")[0]},48L${points.join("L")}L240,48Z` : "");
}
