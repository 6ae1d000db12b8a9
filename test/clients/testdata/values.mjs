// Checks the values that JSON.stringify would drop or turn into null, which a node takes for absent.
import assert from "node:assert/strict";
import { Client } from "kgs-client";

const [token, ...addresses] = process.argv.slice(2);
const kgs = new Client(addresses, { token, timeout: 120_000, domain: "" });
const url = "https://example.org/values";

const created = await kgs.createLink({ url, tags: ["values"] });
const { key } = created;
const copies = [created, await kgs.getLink(key), (await kgs.links({ tag: "values" }).next()).value];
await kgs.updateLink(key, { title: "first" });
for (const { version } of copies) {
  await assert.rejects(kgs.updateLink(key, { title: "second", if_version: version }), { code: "link_changed" });
  await assert.rejects(kgs.deleteLink(key, { ifVersion: version }), { code: "link_changed" });
}
assert.equal((await kgs.createLinks([{ url }]))[0].version, 0);

await assert.rejects(kgs.createLink({ url, expires_at: new Date("31.12.2099") }), /expires_at/);
await assert.rejects(kgs.createLinks([{ url, max_visits: Number("ten") }]), /max_visits/);
await assert.rejects(kgs.updateLink(key, { title: "second", if_version: NaN }), /if_version/);
await assert.rejects(kgs.take(Infinity), /count/);
