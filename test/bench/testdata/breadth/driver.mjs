// Makes the TypeScript calls of make bench-breadth; see driver in breadth_drivers_test.go. The argument is the compiled client.
import { createInterface } from "node:readline";

const { Client, Pool } = await import(process.argv[2]);
const clients = new Map();

// The calls that differ from Python's in more than the case of their names.
const translations = {
  return_keys: (client, [receipt, keys]) => client.returnKeys({ receipt, keys }),
  create_link: (client, [url]) => client.createLink({ url }),
  async pool(client, [count]) {
    const pool = new Pool(client);
    for (let i = 0; i < count; i++) await pool.take();
    await pool.close();
  },
};

async function call(client, { name, args = [], options = {} }) {
  if (name in translations) return translations[name](client, args);

  const method = name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  const result = await client[method](...args, options);
  if (Array.isArray(result)) result.forEach(check);
  if (result?.[Symbol.asyncIterator]) for await (const item of result) check(item);
}

function check(item) {
  if (item instanceof Error) throw item;
}

async function send(url, { method, path, headers, body, lines = [], all_pages }) {
  const content = (body ? [body] : lines).map((value) => JSON.stringify(value)).join("\n");
  for (let page = path; ; ) {
    const response = await fetch(url + page, { method, headers, body: content || undefined });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${page}: ${response.status} ${text}`);

    const answers = text.split("\n").filter(Boolean).map((line) => JSON.parse(line));
    const cursor = all_pages && answers[0].next_cursor;
    if (!cursor) return;
    page = `${path}&cursor=${encodeURIComponent(cursor)}`;
  }
}

// Returns the CPU seconds of a job.
async function run({ url, token, requests = [], calls = [] }) {
  if (!clients.has(token)) clients.set(token, new Client([url], { token, timeout: 300_000 }));

  const before = process.cpuUsage();
  for (const request of requests) await send(url, request);
  for (const one of calls) await call(clients.get(token), one);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1e6;
}

for await (const job of createInterface({ input: process.stdin })) {
  const answer = await run(JSON.parse(job)).then(
    (seconds) => ({ seconds }),
    (error) => ({ error: String(error) }),
  );
  console.log(JSON.stringify(answer));
}
