// Domains: list, add, change their targets, delete.
import { call } from "./api.js";
import { ask } from "./dialog.js";
import { $, button, h, icon, neighbor, put, render } from "./dom.js";
import { certificateBadge, certificateNote, retryAction, watchCertificates } from "./domain-certificate.js";
import { hostOf, learnDomains } from "./domain-names.js";
import { bare, plural } from "./format.js";
import { fault } from "./forms.js";
import { readLevel } from "./health.js";
import { webAddress } from "./link-fields.js";
import { toast } from "./notify.js";
import { openMenu } from "./popup.js";
import { labels, mistake } from "./problem.js";
import { hashOf, refresh } from "./router.js";

const targets = {
  root_url: "Where visitors go who enter only the domain.",
  unknown_key_url: "Where mistyped and deleted short links lead.",
  unknown_path_url: "Where any other address leads, such as /a/b.",
  expired_url: "Where links lead that have expired or are used up.",
  paused_url: "Where paused links lead.",
};

export async function showDomains({ signal }) {
  try {
    const domains = await learnDomains({ signal }, readLevel());
    const most = Math.max(1, ...domains.map(({ links }) => links));
    fault($("domains-fault"), null);
    put($("domain-count"), plural(domains.length, "domain"));
    $("no-domains").hidden = domains.length > 1;
    render($("domain-list"), domains.map((domain) => item(domain, most)));
    watchCertificates(domains, signal, showDomains);
  } catch (error) {
    if (!signal.aborted) fault($("domains-fault"), error);
  }
}

function item(domain, most) {
  const isDefault = domain.name === "default";
  const set = Object.keys(targets).filter((name) => domain[name]);
  const actions = [
    { text: "Edit", symbol: "edit", run: () => edit(domain) },
    retryAction(domain),
    !isDefault && { text: "Delete", symbol: "trash", danger: true, run: () => remove(domain) },
  ];
  return h("li", { className: "item", "data-key": domain.name },
    h("p", { className: "what bar-line" },
      h("a", { href: hashOf("links", { domain: domain.name }) }, hostOf(domain)), isDefault && h("span", { className: "badge good" }, "Default"), certificateBadge(domain)),
    h("span", { className: "amount", style: `--share: ${domain.links / most}` }, plural(domain.links, "link")),
    button({ className: "plain", ariaLabel: `Actions for ${hostOf(domain)}`, ariaHasPopup: "menu", onclick: (event) => openMenu(event.currentTarget, actions) }, icon("more")),
    certificateNote(domain),
    set.map((name) => h("p", { className: "dim", title: domain[name] }, `${labels[name]} → `, h("bdi", {}, bare(domain[name])))));
}

const field = (name, value, placeholder, help) => h("label", { className: "field" }, labels[name],
  h("input", { name, defaultValue: value ?? "", placeholder, inputMode: "url", autocomplete: "off", autocapitalize: "off" }), h("small", {}, help));

const targetFields = (domain) => Object.entries(targets).map(([name, help]) => field(name, domain[name], "Optional", help));

// changes returns only the edited fields, so that a concurrent edit of another one survives.
const changes = (fields) => Object.fromEntries(fields.map(({ control }) => control)
  .filter((input) => input.value !== input.defaultValue).map((input) => [input.name, webAddress(input.value.trim())]));

function add() {
  const host = field("domain", "", "go.example.com", "Point its DNS record at the cluster. It will serve only its own links.");
  const fields = targetFields({});
  ask({
    title: "Add a domain",
    body: [host, fields],
    action: "Add domain",
    async work() {
      const name = host.control.value.trim().replace(/^https?:\/\/|\/$/gi, "");
      if (!name) throw mistake("domain", "enter a host name such as go.example.com");
      toast(`Added ${(await call("POST", "v1/domains", { name, ...changes(fields) })).name}`);
      refresh();
    },
  });
}

function edit(domain) {
  const fields = targetFields(domain);
  ask({
    title: `Edit ${hostOf(domain)}`,
    body: fields,
    action: "Save",
    async work() {
      if (!Object.keys(changes(fields)).length) return;
      await call("PATCH", `v1/domains/${domain.name}`, changes(fields));
      toast(`Saved ${hostOf(domain)}`);
      refresh();
    },
  });
}

function remove({ name, links }) {
  ask({
    title: `Delete ${name}?`,
    body: h("p", {}, "Remove its DNS record first. Otherwise it will serve the links of the default domain."),
    action: "Delete domain",
    danger: true,
    prepare: async (dialog) => links > 0 && dialog.finish(`It still has ${plural(links, "link")}. Only an empty domain can be deleted.`),
    async work() {
      await call("DELETE", `v1/domains/${name}`);
      toast(`Deleted ${name}`);
      refresh();
      return neighbor($("domain-list"), name);
    },
  });
}

$("add-domain").addEventListener("click", add);
