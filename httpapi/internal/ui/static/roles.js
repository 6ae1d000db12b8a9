// What a token may see. self is the answer of /v1/tokens/self, or null before there is one.

const roles = ["", "monitor", "read", "keys", "write", "editor", "admin"];

export const hasRole = (self, role = "") => roles.indexOf(self?.role ?? "") >= roles.indexOf(role);

export const keyspacesOf = (self) => self?.keyspaces ?? [self?.keyspace].filter(Boolean);

// Each of these limits takes a part of the page away: the links, the vouchers, and everything but looking up codes.
export const limits = {
  keyspace: (self) => keyspacesOf(self).length > 0 && !hasRole(self, "write"),
  domain: (self) => Boolean(self?.domain) && keyspacesOf(self).length === 0,
  checkout: (self) => Boolean(self?.checkout && self.keyspace) && !hasRole(self, "write"),
};

// hideForbidden hides the elements that need tokens (data-auth), a higher role (data-needs), or no such limit (data-unless).
export function hideForbidden(self) {
  for (const el of document.querySelectorAll("[data-auth], [data-needs], [data-unless]")) {
    el.hidden = ("auth" in el.dataset && !self.auth) || !hasRole(self, el.dataset.needs) || Boolean(limits[el.dataset.unless]?.(self));
  }
}
