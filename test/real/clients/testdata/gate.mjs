// Checks the rules for waiting calls and hedges in virtual time, with the same steps as the Go client's test.
import assert from "node:assert/strict";
import { Client } from "kgs-client";
import { Gate } from "./node_modules/kgs-client/dist/gate.js";
import { HedgeThrottle } from "./node_modules/kgs-client/dist/hedge.js";

let now = 0;
performance.now = () => now;

let gate = new Gate(1024);
const turns = [];

function enter(count, timeout = Infinity) {
  const entered = Array.from({ length: count }, () => gate.enter(now + timeout, () => {}));
  turns.push(...entered);
  return entered;
}

/** Passes the time as the waiting calls would. */
function sleep(ms) {
  for (const end = now + ms; now < end; ) {
    now += 100;
    gate.probe();
  }
}

function wantWaiting(when, want) {
  const got = turns.filter((turn) => turn.isWaiting).length;
  assert.equal(got, want, `${when}: ${got} calls wait, want ${want}`);
}

enter(15);
sleep(60_000);
const first = enter(100);
wantWaiting("in a burst beside a few slow calls", 0);

sleep(500);
const held = enter(50);
sleep(1100);
wantWaiting("after a silence and eleven probes", 39);
assert(!held.at(-1).isWaiting, "a probe must start the newest call");

enter(20);
gate.leave(first[8], false);
wantWaiting("after a failure", 59);

for (const answered of first.slice(0, 8)) gate.leave(answered, true);
wantWaiting("after eight answers, of which the first starts the recent calls", 30);
assert(!held[0].isWaiting, "an answer must start the oldest call");

for (const overtaking of enter(10)) gate.leave(overtaking, true);
wantWaiting("after new calls and their answers", 30);

sleep(60_000);
wantWaiting("in the end", 0);

// At the limit, every answer starts a waiting call, or workers that call again at once would keep their places.
gate = new Gate(20);
gate.leave(enter(30)[0], false);
gate.leave(enter(1)[0], true);
wantWaiting("after an answer at the limit", 9);
turns.length = 0;

// Calls that a Worker has dropped never leave. They lose their turns at their deadline.
gate = new Gate(4);
enter(4, 15_000);
enter(4);
sleep(14_000);
wantWaiting("at the limit", 4);
sleep(2000);
wantWaiting("after the deadline of the running calls", 0);

const hedges = new HedgeThrottle();
assert.deepEqual([hedges.allow(15_000), hedges.allow(15_000)], [true, false]);
hedges.liftedAt = now;
assert.deepEqual([hedges.allow(15_000), hedges.allow(15_000)], [true, true]);
now += 1100;
assert.deepEqual([hedges.allow(15_000), hedges.allow(15_000)], [true, false]);

// Calls with a short timeout hedge freely, but only in the first second of a series.
for (const [pause, isFree] of [[0, true], [600, true], [600, false], [600, false], [1100, true]]) {
  now += pause;
  assert.deepEqual([hedges.allow(2000), hedges.allow(2000)], [true, isFree]);
}

for (const maxCalls of [0, -1, 1.5, "64"]) assert.throws(() => new Client("localhost:8080", { maxCalls }), RangeError);
