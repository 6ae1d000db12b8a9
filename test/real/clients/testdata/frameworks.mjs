// Checks the client under runtimes that replace fetch, or that delay or drop a pool's request.
import assert from "node:assert/strict";
import { runInNewContext } from "node:vm";
import { Client, FailedError, Pool, UnknownOutcomeError } from "kgs-client";

const [token, ...addresses] = process.argv.slice(2);
const options = { token, timeout: 120_000 };
const kgs = new Client(addresses.map((address) => ` ${address}\n`), options);

async function withFetch(replacement, test) {
  const plain = globalThis.fetch;
  globalThis.fetch = (url, init) => replacement(init, () => plain(url, init));
  await test();
  globalThis.fetch = plain;
}

async function everyRequestOptsOutOfCaches() {
  const modes = [];
  const record = (init, send) => {
    modes.push(init.cache);
    return send();
  };
  await withFetch(record, async () => {
    await kgs.take();
    await kgs.keyspace();
    await kgs.createLinks(Array(100).fill({ url: `https://example.org/${"x".repeat(1000)}` })); // begins with a ping
  });
  assert.deepEqual(new Set(modes), new Set(["no-store"]));
}

async function theErrorThatEndsAPrerenderPassesThrough() {
  const bailout = Object.assign(new Error("dynamic server usage"), { digest: "DYNAMIC_SERVER_USAGE" });
  await withFetch(() => Promise.reject(bailout), async () => {
    await assert.rejects(kgs.keyspace(), (error) => error === bailout);
    await assert.rejects(new Pool(kgs).take(), (error) => error === bailout);
  });
}

// As under Jest.
async function errorsOfAnotherContextStillProveThatNothingWasSent() {
  const refused = 'Object.assign(new Error("refused"), { syscall: "connect" })';
  for (const cause of [refused, `new AggregateError([${refused}])`]) {
    const error = runInNewContext(`new TypeError("fetch failed", { cause: ${cause} })`);
    const answers = [() => Promise.reject(error), async () => new Response("", { status: 401, headers: { "X-Kgs-Node": "n1" } })];
    await withFetch(() => answers.shift()(), () => assert.rejects(kgs.take(), FailedError));
  }
}

/** Its takes can be held back. Pools soon give up on those, and never on the others. */
class Holding extends Client {
  taken = [];
  #gate;

  constructor() {
    super(addresses, options);
    this.returning = new Promise((resolve) => (this.onReturn = resolve));
  }

  /** Holds back the next take, and returns a function that lets it go on and waits for its keys. */
  holdNext() {
    let open, deliver;
    const opened = new Promise((resolve) => (open = resolve));
    const delivered = new Promise((resolve) => (deliver = resolve));
    this.#gate = { opened, deliver };
    return () => {
      open();
      return delivered;
    };
  }

  async take(...args) {
    const gate = this.#gate;
    this.#gate = undefined;
    this.timeout = gate ? 1 : options.timeout;
    if (gate) await gate.opened;

    const taken = await super.take(...args);
    this.taken.push(...taken.keys);
    if (gate) setImmediate(gate.deliver);
    return taken;
  }

  returnKeys(taken) {
    const returned = super.returnKeys(taken);
    this.onReturn(returned);
    return returned;
  }
}

async function takeKeys(pool, count) {
  const keys = [];
  while (keys.length < count) keys.push(await pool.take());
  return keys;
}

async function aTakeOutlivesADroppedRequestAndLateKeysAreUsed() {
  const client = new Holding();
  const pool = new Pool(client, { min: 8, max: 8 });
  const keys = await takeKeys(pool, 3);
  const release = client.holdNext();
  keys.push(...(await takeKeys(pool, 9))); // the last one starts another request

  await release();
  keys.push(...(await takeKeys(pool, 13)));
  const returned = await pool.close();
  assert.equal(new Set(keys).size, 25);
  assert.equal(returned, client.taken.length - 25);
}

async function aTakeReportsThatItsOwnRequestIsOverdue() {
  const client = new Holding();
  const pool = new Pool(client);
  client.holdNext();
  await assert.rejects(pool.take(), UnknownOutcomeError);
  await pool.take();
}

async function keysThatArriveAfterCloseAreReturned() {
  const client = new Holding();
  const pool = new Pool(client);
  const release = client.holdNext();
  const take = assert.rejects(pool.take());
  assert.equal(await pool.close(), 0);
  await take;

  await release();
  assert.equal(await client.returning, 10);
}

await everyRequestOptsOutOfCaches();
await theErrorThatEndsAPrerenderPassesThrough();
await errorsOfAnotherContextStillProveThatNothingWasSent();
await Promise.all([
  aTakeOutlivesADroppedRequestAndLateKeysAreUsed(),
  aTakeReportsThatItsOwnRequestIsOverdue(),
  keysThatArriveAfterCloseAreReturned(),
]);
