// Runs the orders of driver_test.go with the TypeScript client: one JSON object per line, all concurrently.
import { createInterface } from "node:readline";
import { Client, FailedError, Pool, UnknownOutcomeError } from "kgs-client";

function verdict(error) {
  const { code, message, idempotencyKey: idempotency_key } = error;
  if (error instanceof FailedError) return { outcome: "failed", code, message, exclusion: error.excluded };
  if (error instanceof UnknownOutcomeError) return { outcome: "unknown", code, message, idempotency_key, lines: error.results?.map(line) };
  return { outcome: "crashed", message: error.stack };
}

const line = (result) => (result instanceof Error ? verdict(result) : { outcome: "ok", key: result.key, url: result.url, title: result.title });

// In a result, code is that of an error.
const withoutCode = (change) => ({ ...change, code: "" });

const keyspace = "vouchers";

const pools = new Map();

function namedPool(kgs, { pool, min, max }) {
  if (!pools.has(pool)) pools.set(pool, new Pool(kgs, { min, max }));
  return pools.get(pool);
}

const operations = {
  take: (kgs, order, options) => kgs.take(order.count, { ...options, keyspace: order.keyspace }),
  return: async (kgs, order, options) => ({ returned: await kgs.returnKeys(order, options) }),
  async pool(kgs, order) {
    const { count } = order;
    const pool = new Pool(kgs, { keyspace: order.keyspace, min: 8, max: 32 });
    const takes = await Promise.allSettled(Array.from({ length: count }, () => pool.take()));
    const keys = takes.flatMap((take) => take.value ?? []);
    const failure = takes.find((take) => take.reason);
    if (failure) return { ...verdict(failure.reason), keys };
    return pool.close().then((returned) => ({ keys, returned }), (error) => ({ ...verdict(error), keys }));
  },
  async "pool take"(kgs, order) {
    const keys = [];
    while (keys.length < order.count) keys.push(await namedPool(kgs, order).take());
    return { keys };
  },
  "pool close": async (kgs, order) => ({ returned: await namedPool(kgs, order).close() }),
  exclude: async (kgs, { keys, keyspace, revoke_issued: revokeIssued, dry_run: dryRun }) =>
    ({ exclusion: await kgs.exclude(keys.values(), { keyspace, revokeIssued, dryRun }) }),
  inspect: async (kgs, order) => ({ key_state: await kgs.inspect(order.key, { keyspace: order.keyspace }) }),
  keyspace: async (kgs, order) => ({ keyspaces: [await kgs.keyspace(order.keyspace)] }),
  keyspaces: async (kgs) => ({ keyspaces: await kgs.keyspaces() }),
  "all keyspaces": async (kgs) => ({ keyspaces: await kgs.keyspaces({ all: true }) }),
  create: async (kgs, order, options) => ({ lines: [line(await kgs.createLink(order.links[0], options))] }),
  batch: async (kgs, order, options) => ({ lines: (await kgs.createLinks(order.links, options)).map(line) }),
  get: async (kgs, order) => ({ lines: [line(await kgs.getLink(order.key))] }),
  update: async (kgs, { key, title, version }, options) => ({ lines: [line(await kgs.updateLink(key, { title, if_version: version }, options))] }),
  delete: (kgs, order, options) => kgs.deleteLink(order.key, { ...options, ifVersion: order.version }),
  async list(kgs, { tag }) {
    const lines = [];
    for await (const link of kgs.links({ tag, limit: 2 })) lines.push(line(link));
    return { lines };
  },
  issue: (kgs, { count, label, uses, ttl, expires_at, not_before }) => kgs.take(count, { keyspace, label, uses, ttl, expiresAt: expires_at, notBefore: not_before }),
  async verify(kgs, { key }) {
    const code = await kgs.verify(key, { keyspace });
    return { ...code, code: "", expires: Date.parse(code.expires_at) > Date.now(), references: code.redemptions.map((r) => r.reference) };
  },
  redeem: (kgs, { key, reference }, options) => kgs.redeem(key, reference, { ...options, keyspace }).then(withoutCode),
  undo: (kgs, { key, reference }) => kgs.undo(key, reference, { keyspace }).then(withoutCode),
  "revoke code": (kgs, { key }) => kgs.revokeCode(key, { keyspace }).then(withoutCode),
  revoke: (kgs, { take }) => kgs.revoke({ take }, { keyspace }),
  "revoke take": (kgs, { take }) => kgs.revokeTake(take, { keyspace }).then((revoked) => ({ revoked })),
  async redemptions(kgs, { label }) {
    const references = [];
    for await (const r of kgs.redemptions({ keyspace, label, limit: 2 })) if (!r.undone_at) references.push(r.reference);
    return { references };
  },
  async counts(kgs, { label }) {
    const result = {};
    for await (const counts of kgs.labels({ keyspace })) if (counts.label === label) Object.assign(result, counts.codes);
    for await (const { id } of kgs.takes({ keyspace, label })) result.take = id;
    return result;
  },
};

const clients = new Map();

createInterface({ input: process.stdin }).on("line", async (text) => {
  const order = JSON.parse(text);
  const name = `${order.addrs} ${order.token} ${order.timeout_ms} ${order.max_calls}`;
  if (!clients.has(name)) clients.set(name, new Client(order.addrs, { token: order.token, timeout: order.timeout_ms, maxCalls: order.max_calls }));
  const result = await operations[order.op](clients.get(name), order, { idempotencyKey: order.idempotency_key }).catch(verdict);
  console.log(JSON.stringify({ id: order.id, outcome: "ok", ...result }));
});
