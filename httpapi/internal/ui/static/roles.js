// What a token may see. self is the answer of /v1/tokens/self, or null before there is one.

const roles = ["", "read", "keys", "write", "editor", "admin"];

export const hasRole = (self, role = "") => roles.indexOf(self?.role ?? "") >= roles.indexOf(role);

// hideForbidden hides the elements that need tokens (data-auth), a higher role (data-needs), or no such limit (data-unless).
export function hideForbidden(self) {
  for (const el of document.querySelectorAll("[data-auth], [data-needs], [data-unless]")) {
    el.hidden = ("auth" in el.dataset && !self.auth) || !hasRole(self, el.dataset.needs) || Boolean(self[el.dataset.unless]);
  }
}
