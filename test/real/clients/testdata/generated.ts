// The most common calls, each with no more than it needs, through a client that is generated from openapi.json.
import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type { paths } from "./api.js";

const api = createClient<paths>({ baseUrl: process.argv[2] });

function ok<T>({ data, error }: { data?: T; error?: { code: string } }): T {
  assert.equal(error, undefined);
  return data as T;
}

ok(await api.POST("/v1/keyspaces", { body: { name: "invites", alphabet: "crockford32", length: 12 } }));
const taken = ok(await api.POST("/v1/keys", { body: { keyspace: "invites" } }));
assert(typeof taken === "object"); // the route can also answer with text
ok(await api.POST("/v1/keys/return", { body: { receipt: taken.receipt, keys: taken.keys } }));

const { key } = ok(await api.POST("/v1/links", { body: { url: "https://example.org/a" } }));
const params = { path: { key } };
ok(await api.PATCH("/v1/links/{key}", { params, body: { redirect: 301, forward_query: true } }));
ok(await api.PATCH("/v1/links/{key}", { params, body: { title: "Spring" } }));
const link = ok(await api.GET("/v1/links/{key}", { params }));
assert.deepEqual([link.title, link.redirect, link.forward_query], ["Spring", 301, true]);
assert.equal(ok(await api.GET("/v1/links", { params: { query: { search: "spring" } } })).links.length, 1);
assert.equal(ok(await api.GET("/v1/links/{key}/stats", { params })).visits, 0);
assert.equal(ok(await api.POST("/v1/links/bulk/delete", { body: { tag: "winter" } })).count, 0);
ok(await api.DELETE("/v1/links/{key}", { params }));
assert.equal((await api.GET("/v1/links/{key}", { params })).error?.code, "link_not_found");
ok(await api.POST("/v1/tokens", { body: { role: "read" } }));

// @ts-expect-error: a link needs a URL
assert.equal((await api.POST("/v1/links", { body: { title: "Spring" } })).response.status, 400);
