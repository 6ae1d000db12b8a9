// Runs the programs of ordinary.json in virtual time. They do not overload the nodes, so the client must not stand in
// their way. The first rule that matches a request decides its response. The file's times are in seconds.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { Client, FailedError, UnknownOutcomeError } from "kgs-client";

const success = { keyspace: "default", keys: ["abcdef"], receipt: "r", key: "abcdef", created_at: "2026-01-01T00:00:00Z" };

let now = 0;
const timers = []; // the earliest last

performance.now = () => now;
globalThis.clearTimeout = (timer) => delete timer.fire;
globalThis.setTimeout = (fire, ms) => {
  const timer = { fire, at: now + ms };
  timers.splice(timers.findLastIndex(({ at }) => at > timer.at) + 1, 0, timer);
  return timer;
};

function sleep(seconds) {
  return new Promise((resolve) => setTimeout(resolve, seconds * 1000));
}

async function fireTimers() {
  while (timers.length > 0) {
    const { at, fire } = timers.pop();
    now = at;
    fire?.();
    await setImmediate();
  }
}

function fetchBy(rules) {
  let requests = 0;
  return async (url, { body }) => {
    requests++;
    const matches = ({ address = "", from = 0, every = 1, text = "" }) =>
      url.includes(`//node${address}`) && now >= from * 1000 && requests % every === 0 && (url + body).includes(text);
    const { latency = 0.001, status = 200, code } = rules.find(matches) ?? {};

    await sleep(latency);
    const headers = new Headers({ "X-Kgs-Node": "n1", "Content-Type": `application/${code ? "problem+json" : "json"}` });
    return { ok: !code, status, headers, text: async () => JSON.stringify(code ? { code } : success) };
  };
}

/** Resolves to the time and the error of each call. */
function arrive(client, { kind, name = "mine", count, from = 0, rate = Infinity }) {
  const operation = {
    take: () => client.take(10),
    create: () => client.createLink({ url: `https://a.example/${name}` }),
    get: () => client.getLink(name),
  }[kind];

  async function call(_, number) {
    await sleep(from + number / rate);
    const began = now;
    let error;
    try {
      await operation();
    } catch (thrown) {
      if (!(thrown instanceof FailedError || thrown instanceof UnknownOutcomeError)) throw thrown;
      if (thrown.code !== "link_not_found") error = thrown;
    }
    return { took: (now - began) / 1000, error };
  }
  return Promise.all(Array.from({ length: count }, call));
}

for (const [name, program] of Object.entries(JSON.parse(readFileSync("ordinary.json")))) {
  const { addresses = 1, timeout = 15, rules, others = [], calls, mayFail = 0, longest = Infinity } = program;
  const client = new Client(Array.from({ length: addresses }, (_, at) => `node${at}:80`), { timeout: timeout * 1000 });
  globalThis.fetch = fetchBy(rules);
  now = 0;

  const [results] = await Promise.all([arrive(client, calls), ...others.map((more) => arrive(client, more)), fireTimers()]);

  const failed = results.filter(({ error }) => error);
  assert(failed.length <= mayFail, `${name}: ${failed.length} calls have failed, such as: ${failed[0]?.error}`);
  const took = Math.max(...results.map((result) => result.took));
  assert(took <= longest, `${name}: a call took ${took} s, want at most ${longest}`);
}
