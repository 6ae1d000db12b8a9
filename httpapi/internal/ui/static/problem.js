// Errors, in the words of the page instead of those of the API.

export const labels = {
  url: "Long URL", alias: "Alias", title: "Title", tags: "Tags", redirect: "Redirect", not_before: "Active from",
  expires_at: "Expires", max_visits: "Visit limit", forward_query: "Pass on query parameters", password: "Password", rules: "Redirect rules",
  add_tags: "Add tags", remove_tags: "Remove tags", to: "New name", search: "Search", owner: "Owner", set_owner: "Owner", ttl: "Valid for", name: "Name", count: "Count",
  label: "Label", uses: "Uses per code", group: "Print in groups of", code: "Code", reference: "Reference", keyspace: "Key space",
  receiver: "Receiver URL", events: "Events", batch_size: "Events per request", visits_interval: "Send visit counts every", headers: "Header",
  paused: "Paused", keep_expired: "Days", from_url: "Old beginning", to_url: "New beginning", expired_url: "Expired links", paused_url: "Paused links",
  domain: "Domain", root_url: "Home page", unknown_key_url: "Unknown links", unknown_path_url: "Other addresses",
  try_lower_case: "Try aliases in lower case",
};

// mistake returns an error about a field of a form.
export const mistake = (field, text) => Object.assign(new Error(`${labels[field]}: ${text}`), { field });

const advice = (detail) => detail.replace(/\bwant /, "use ").replace("h0m0s", "h");

const urlAdvice = (text) => (text.startsWith("want http") ? "enter a web address such as example.com/page" : advice(text));

const byCode = {
  invalid_url(detail) {
    const [, rule, reason] = /^rule (\d+): URL: (.*)/s.exec(detail) ?? [];
    if (rule) return new Error(`Rule ${rule}: Redirect to: ${urlAdvice(reason)}`);
    const [, field = "url", text] = /^(?:(\w+_url): )?(.*)/s.exec(detail.replace(/^(from|to):/, "$1_url:"));
    return mistake(field, urlAdvice(text));
  },
  domain_not_found: (detail) => mistake("domain", `${detail.split(";")[0]} does not exist; an admin can add it under Domains`),
  domain_exists: (detail) => mistake("domain", detail.includes(" ") ? detail : `${detail} exists already`),
  invalid_alias: (detail) => mistake("alias", advice(detail)),
  alias_taken: (detail) => mistake("alias", `${detail.includes("stays reserved") ? "its link was deleted, and it stays reserved for “kgs links restore”" : "it is or was in use"}; choose another one`),
  invalid_times: () => mistake("expires_at", `choose a time in the future, and after “${labels.not_before}”`),
  links_due: (detail) => new Error(`This deletes ${/\d+( or more)?/.exec(detail)[0]} of the expired links at once, with their statistics.`),
  link_not_found: () => new Error("This link does not exist. It may have been deleted."),
  redemptions_lost: () => new Error("This key space redeems nothing until an admin accepts that redemptions may have been lost."),
  upgrade_pending: () => new Error("This works once all nodes are upgraded."),
  outcome_unknown: () => new Error("The cluster did not confirm the change in time. It may or may not have taken effect."),
  invalid_request(detail) {
    const [, field, text] = /^(?:field )?"?(\w+)"?(?: ".*?")?: (.*)/.exec(detail) ?? [];
    if (Object.hasOwn(labels, field)) return mistake(field, advice(text));
    return Object.assign(new Error(advice(detail).replace(/^./, (c) => c.toUpperCase())), field === "tag" && { field: "tags" });
  },
};

// problem converts a problem document of the API to an error with its status, code and progress.
export function problem({ status, code = "", title = `Error ${status}`, detail = "", progress }) {
  const said = detail.toLowerCase().startsWith(title.toLowerCase()) ? [detail] : [title, detail]; // the detail may repeat the title
  const error = byCode[code]?.(detail) ?? new Error(said.filter(Boolean).join(": "));
  return Object.assign(error, { status, code, progress });
}

export const problemOf = async (response) => problem({ ...await response.json().catch(() => ({})), status: response.status });
