// Nodes up to 0.8.0 state some facts only in sentences. This file derives from those the members that newer nodes send.
// Released sentences cannot change, so it never needs to follow a new wording.

const ruleFields = { language: "languages", country: "countries", it: "before" }; // by the first word

const membersByCode = {
  invalid_url(detail) {
    const [, rule, field = "url", hint] = /^(?:rule (\d+): URL: |(\w+_url|from|to): )?(.*)/s.exec(detail);
    return { rule, field, hint };
  },
  invalid_request(detail) {
    const [, rule, word] = /^rule (\d+): (\w+)/.exec(detail) ?? [];
    if (rule) return { rule, field: ruleFields[word] };

    const [, field, hint] = /^(?:field )?"?(\w+)"?(?: ".*?")?: (.*)/.exec(detail) ?? [];
    return field === "tag" ? { field: "tags" } : { field, hint };
  },
  domain_not_found: (detail) => ({ domain: detail.split(";")[0] }),
  domain_exists: (detail) => (detail.includes(" ") ? {} : { domain: detail }),
  alias_taken: (detail) => ({ reserved: detail.includes("stays reserved") }),
  links_due(detail) {
    const [, due, more] = /(\d+)( or more)?/.exec(detail) ?? [];
    return { due, more_due: Boolean(more) };
  },
};

// withMembers completes a problem document. What the node has sent wins.
export const withMembers = (answer) => (answer.field ? answer : { ...membersByCode[answer.code]?.(answer.detail ?? ""), ...answer });

const noteKinds = {
  ignored_columns: /^format \S+; ignored columns:/,
  new_keys: /--keep-codes/,
  no_history: /: that needs an editor or admin token/,
  no_authors: /: that needs an admin token/,
};

// kindOfNote returns the kind of a note about an imported file.
export const kindOfNote = (text) => Object.keys(noteKinds).find((kind) => noteKinds[kind].test(text));
