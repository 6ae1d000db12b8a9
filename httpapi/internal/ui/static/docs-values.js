// The values in the examples of the API page that only a cluster can supply, such as a receipt or the id of a token.

const values = new Map(); // by their stand-ins in openapi.json

const exampleTime = "2026-11-24T21:14:17Z";

const fromKeys = ({ keys, receipt, take }) => (take
  ? { "V-7QK2M9XD4TC": keys[0], "1795554857000000": take }
  : { "9KrSOU": keys[0], AUlkyShOMkXNZUK2ei4YeJcBAgAC: receipt });

// A list of tokens or webhooks is no source, because a later example would delete one that is in use.
const sources = {
  takeKeys: fromKeys,
  issueCodes: fromKeys,
  createToken: ({ id }) => ({ Id345678: id }),
  createWebhook: ({ id }) => ({ wh_k3tq7mzp2a: id }),
  listRestores: ({ restores }) => ({ "5f0c2a9be1d47308": restores[0]?.id }),
};

// learnValues takes the body of a successful response. The event kgs-values tells the forms.
export function learnValues(operationId, text) {
  if (!sources[operationId]) return;

  for (const [standIn, value] of Object.entries(sources[operationId](JSON.parse(text)))) {
    if (value) values.set(standIn, value);
  }
  document.dispatchEvent(new Event("kgs-values"));
}

// withValues replaces the stand-ins in an example, as far as their values are known.
export function withValues(example) {
  const known = [...values, [exampleTime, new Date().toISOString()]];
  return known.reduce((text, [standIn, value]) => text.replaceAll(standIn, value), example);
}
