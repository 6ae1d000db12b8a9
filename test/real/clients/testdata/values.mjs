// Checks what JavaScript could drop silently: misspelled options, and values that JSON.stringify omits or turns into null.
// It also checks the types that programs pass for ids.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { Client, Pool } from "kgs-client";

const [token, ...addresses] = process.argv.slice(2);
const kgs = new Client(addresses, { token, timeout: 120_000, domain: "" });
const url = "https://example.org/values";

const created = await kgs.createLink({ url, tags: ["values"] });
const { key } = created;
const copies = [created, await kgs.getLink(key), (await kgs.links({ tag: "values" }).next()).value];
await kgs.updateLink(key, { title: "first" });
for (const { version } of copies) {
  await assert.rejects(kgs.updateLink(key, { title: "second", if_version: version }), { code: "link_changed" });
  await assert.rejects(kgs.deleteLink(key, { if_version: version }), { code: "link_changed" });
  await assert.rejects(kgs.deleteLink(key, { ifVersion: version }), { code: "link_changed" });
}
assert.equal((await kgs.createLinks([{ url }]))[0].version, 0);

await assert.rejects(kgs.createLink({ url, expires_at: new Date("31.12.2099") }), /expires_at/);
await assert.rejects(kgs.createLinks([{ url, max_visits: Number("ten") }]), /max_visits/);
await assert.rejects(kgs.updateLink(key, { title: "second", if_version: NaN }), /if_version/);
await assert.rejects(kgs.take(Infinity), /count/);

const keyspace = "vouchers";
const taken = await kgs.take(1, { keyspace, expires_at: "2099-01-01T00:00:00Z", idempotency_key: "values" });
assert.deepEqual((await kgs.take(1, { keyspace, expiresAt: "2099-01-01T00:00:00Z", idempotencyKey: "values" })).keys, taken.keys);
const [code] = taken.keys;
assert.match((await kgs.verify(code, { keyspace })).expires_at, /^2099/);
await assert.rejects(kgs.take(1, { keyspace, expires_at: "2099-01-01T00:00:00Z", expiresAt: "2098-01-01" }), /not both/);

for (const order of [1001, 2n ** 64n]) {
  assert.equal((await kgs.redeem(code, order, { keyspace })).reference, String(order));
  assert.equal((await kgs.undo(code, order, { keyspace })).undone, true);
}
await assert.rejects(kgs.redeem(code, 2 ** 64, { keyspace }), /reference/);
await assert.rejects(kgs.revoke({ code, keyspace }), /unknown option "keyspace"/);

// All of these name the same two keys.
const orders = { keyspace: "orders" };
const lines = () => createInterface({ input: Readable.from("\ufeff72000001\r\n72000002 \n") });
assert.equal((await kgs.exclude(["72000001", "72000002"], orders)).invalid, 0);
assert.equal((await kgs.exclude(new Set([72000001, 72000002n]), orders)).known, 2);
assert.equal((await kgs.exclude(lines(), orders)).known, 2);
assert.equal((await kgs.inspect(72000001, orders)).key, "72000001");
await assert.rejects(kgs.exclude("72000001", orders), /not a single text/);
await assert.rejects(kgs.exclude([72000001, { id: 72000002 }], orders), /index 1/);

const calls = {
  exclude: [[key]], inspect: [key], keyspace: [keyspace], keyspaces: [], revoke: [{ code }],
  take: [1], returnKeys: [taken], verify: [code], redeem: [code, "1"], undo: [code, "1"], revokeCode: [code], revokeTake: [taken.take],
  takes: [{ keyspace }], labels: [{ keyspace }], redemptions: [{ keyspace }],
  createLink: [{ url }], createLinks: [[{ url }]], getLink: [key], updateLink: [key, {}], deleteLink: [key], links: [{}],
};
for (const [options, refusal] of [[{ expires: "2099-01-01T00:00:00Z" }, /unknown option "expires"/], [keyspace, /want an object/]]) {
  for (const method of Object.getOwnPropertyNames(Client.prototype).filter((name) => name !== "constructor")) {
    const result = kgs[method](...calls[method], options);
    await assert.rejects(result.next?.() ?? result, refusal, method);
  }
  assert.throws(() => new Client(addresses, options), refusal);
  assert.throws(() => new Pool(kgs, options), refusal);
}
