// Requests to the node's API.
import { isMajorityLost, lacksMajority, majorityMessage } from "./majority.js";
import { problem, problemOf } from "./problem.js";
import { token } from "./token.js";

// Addresses are relative to /ui/, because a proxy can add a path prefix.
export const address = (path) => new URL(`../${path}`, document.baseURI);

export const authorization = (secret = token.get()) => (secret ? { Authorization: `Bearer ${secret}` } : {});

export const pause = (ms) => new Promise((done) => setTimeout(done, ms));

export const silence = 25_000; // ms; a node answers at least every 10 s

export const retries = [300, 700, 1500, 3000]; // ms; together about as long as an election

// A format writes the body of a request, and reads the response. patience is how many more ms that may take.
export const json = { type: "application/json", write: JSON.stringify, read: (response) => response.json() };

// detailed reads {answer, status, wasDone}. wasDone means that the change had been made before, and that the page has
// not retried the request. The browser or a proxy may have, so a report of wasDone needs perhapsRetried.
export const detailed = {
  ...json,
  read: async (response, isRetry) => ({
    answer: await response.json(),
    status: response.status,
    wasDone: response.headers.has("Idempotent-Replay") && !isRetry,
  }),
};

export const perhapsRetried = "That may have been this request, if its first answer was lost.";

// Go escapes two more characters. A line with an idempotency key must have the same bytes from every client.
const jsonLine = (value) => `${JSON.stringify(value).replace(/[\u2028\u2029]/g, (c) => `\\u${c.charCodeAt(0).toString(16)}`)}\n`;

export const jsonLines = {
  type: "application/x-ndjson",
  write: (values) => values.map(jsonLine).join(""),
  read: async (response) => (await response.text()).trimEnd().split("\n").map((line) => JSON.parse(line)),
};

// call sends a request, and retries temporary failures if a repeat is safe. The options are:
//
//   signal      abandons the request
//   once        false if the route has no Idempotency-Key, so that a repeat is not safe
//   harmless    true if a POST changes nothing
//   background  true if the user is not waiting for the answer
//   format      of both bodies
//   slow        true if the node may work for longer than usual
//   secret      a token to try instead of the stored one
//   sending     is called before each attempt
export async function call(method, path, body, { signal, once = true, harmless = false, background = false, format = json, slow = false, secret, sending } = {}) {
  const request = { method, headers: authorization(secret), cache: "no-store", body: body && format.write(body) };
  const identity = `${method} ${path} ${request.body}`;
  if (body && format.type) request.headers["Content-Type"] = format.type;
  if (slow) request.headers["X-Kgs-Timeout"] = "20s";
  const changes = method !== "GET" && !harmless;
  if (changes && once) request.headers["Idempotency-Key"] = idempotencyKey(identity);

  // The change is still sent, because the majority may be back, or a load balancer may choose a node that has one.
  if (changes && !slow && isMajorityLost()) request.headers["X-Kgs-Timeout"] = "1s";

  const attempt = () => {
    sending?.();
    return send(path, request, { format, signal, changes, isRetry: doubtful.has(identity) }).catch((error) => {
      if (changes && outcomeUnknown(error)) doubtful.add(identity);
      throw error;
    });
  };

  if (!background) wait(+1);
  try {
    const answer = await retry(attempt, once ? retries : []);
    settle(identity);
    if (changes) settleOutdated();
    return answer;
  } catch (error) {
    if (error.status < 500 && error.status !== 401 && !temporary(error)) settle(identity); // 401 says nothing of earlier attempts
    if (error.status === 401 && secret === undefined) document.dispatchEvent(new Event("kgs-unauthorized"));
    error.mayHaveWorked = doubtful.has(identity);
    if (lacksMajority(error)) error.message = majorityMessage(error.mayHaveWorked);
    else if (error.mayHaveWorked && !outcomeUnknown(error)) error.message = `${error.message.replace(/\.?$/, ".")} An earlier attempt may have taken effect.`;
    throw error;
  } finally {
    if (!background) wait(-1);
  }
}

export const get = (path, options) => call("GET", path, undefined, options);

// getIndexed is get for lists that need an index. While the cluster builds that, it calls building(percent).
export async function getIndexed(path, { signal, background, building }) {
  for (;; await pause(1000)) {
    try {
      return await get(path, { signal, background });
    } catch (error) {
      if (error.code !== "index_building") throw error;
      building(error.progress ?? 0);
    }
  }
}

const temporary = ({ status, code }) => code === "too_many_requests" || ([0, 502, 503, 504].includes(status) && !["index_building", "not_initialized"].includes(code));

// A 503 without a code is a proxy's.
const outcomeUnknown = ({ status, code }) => [0, 500, 502, 504].includes(status) || (status === 503 && !code);

async function retry(attempt, pauses) {
  for (const ms of pauses) {
    try {
      return await attempt();
    } catch (error) {
      if (!temporary(error) || lacksMajority(error)) throw error; // no election will end that
    }
    await pause(ms);
  }
  return attempt();
}

async function send(path, request, { format, signal, changes, isRetry }) {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), silence + (format.patience ?? (request.body ?? "").length / 10)); // allow for uploads at 10 KB/s
  try {
    const response = await fetch(address(path), { ...request, signal: AbortSignal.any([late.signal, signal ?? late.signal]) });
    if (!response.ok) throw await problemOf(response);
    return response.status === 204 ? null : await format.read(response, isRetry);
  } catch (error) {
    signal?.throwIfAborted();
    throw error.status ? error : noAnswer(request, changes);
  } finally {
    clearTimeout(timer);
  }
}

function noAnswer({ headers }, changes) {
  const next = headers["Idempotency-Key"] ? "You can safely try again: it takes effect once" : "Check before you try again";
  const outcome = changes ? ` The change may or may not have taken effect. ${next}.` : "";
  return problem({ status: 0, title: `This node does not answer.${outcome}` });
}

// Requests with an unknown outcome keep their Idempotency-Key, so that a repeat by the
// user or by this page takes effect once.
const unanswered = new Map();
const doubtful = new Set(); // the changes of which an attempt may have reached a leader

function settle(identity) {
  unanswered.delete(identity);
  doubtful.delete(identity);
}

// After another change, the same request is no repeat: pause, resume, pause. Only a creation must still not happen twice.
function settleOutdated() {
  for (const identity of unanswered.keys()) if (!/^POST v1\/(links|keys|webhooks)\b/.test(identity)) settle(identity);
}

function idempotencyKey(identity) {
  if (!unanswered.has(identity)) unanswered.set(identity, randomKey());
  return unanswered.get(identity);
}

// randomKey does without crypto.randomUUID, which needs https.
export const randomKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, "0")).join("");

let waiting = 0; // requests that the user waits for

function wait(change) {
  waiting += change;
  document.getElementById("progress").hidden = waiting === 0;
}
