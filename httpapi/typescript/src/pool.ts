import type { Client } from "./client.js";
import { FailedError, KgsError, Problem } from "./errors.js";
import { readOptions } from "./options.js";
import { Refill } from "./refill.js";
import type { Keys } from "./types.js";

export interface PoolOptions {
  keyspace?: string;
  /** The fewest keys per request, even for the first one, unless the key space has no more. */
  min?: number;
  /** The most keys per request. A crash of the program loses up to twice as many. Default: 10,000. */
  max?: number;
}

const ahead = 2000; // how long the keys of one request should last, in milliseconds
const first = 10; // the keys that a pool may hold although it has handed out fewer
const reserve = 100; // the size of a slow pool's requests, once it has handed out enough keys

/**
 * Fetches keys in advance: as many as were used in two seconds recently. Workers of `node:cluster` and
 * `node:worker_threads` share no objects, so each has its own pool and its own keys.
 *
 * A pool starts with 10 keys. Beyond those, it never holds more keys than it has handed out, unless `min` asks for more.
 *
 * Copies of one memory snapshot (Lambda SnapStart, Firecracker) share the keys of a pool, and repeat them. No pool can
 * notice that, so create it after the snapshot is restored.
 *
 * A pool forgets a request that outlasts the client's timeout by a second. If its keys still arrive, the pool uses them,
 * or returns them if it is closed. Do not keep a pool in Cloudflare Workers, which drop its requests between calls.
 *
 * A pool refuses a redeemable key space with `keyspace_redeemable`, because the codes in it would be valid already.
 */
export class Pool {
  readonly #client: Client;
  readonly #keyspace: string | undefined;
  readonly #minCount: number; // the option min, or 0
  readonly #minSize: number;
  readonly #maxSize: number;
  #size: number; // the number of keys per request that suits the recent rate
  #handedOut = 0;
  #current?: Keys;
  #fetched = 0; // the number of keys that #current began with
  #began = 0; // when it did
  readonly #ready: Keys[] = []; // more than one only if a forgotten request has delivered
  #refill?: Refill; // the latest one
  #refusal?: FailedError;
  #closed = false;
  #drained = false; // close has collected the keys, so a refill must return its own

  /** The pool fetches nothing before the first `take`. */
  constructor(client: Client, options: PoolOptions = {}) {
    let { keyspace, min, max } = readOptions(options, "keyspace", "min", "max");
    this.#minCount = min ?? 0;
    min ??= Math.min(reserve, max ?? reserve);
    max ??= Math.max(10_000, min);
    if (!(Number.isInteger(min) && Number.isInteger(max) && min >= 1 && min <= max && max <= 100_000)) {
      throw new RangeError(`pool of ${min} to ${max} keys: want 1 <= min <= max <= 100000`);
    }
    this.#client = client;
    this.#keyspace = keyspace;
    this.#size = this.#minSize = min;
    this.#maxSize = max;
  }

  /**
   * Resolves to a key that no one else has received or will receive. It only waits if the pool is empty. It only rejects
   * with the error of a request that began after the call, so without a cluster it can wait for about twice the client's timeout.
   */
  async take(): Promise<string> {
    return (await this.takeWithReceipt()).key;
  }

  /** Like `take`, with the receipt that some key spaces require for a link. */
  async takeWithReceipt(): Promise<{ key: string; receipt: string }> {
    // The error of this request may say nothing about the cluster: a serverless platform may have frozen the process
    // until the request timed out.
    const earlier = this.#refill;

    while (!this.#closed) {
      if (this.#refusal) throw this.#refusal;

      const key = this.#current?.keys.pop();
      if (this.#current && key !== undefined) {
        this.#handedOut++;
        // If this request fails, the take that finds the pool empty makes its own and reports the error.
        if (this.#ready.length === 0 && this.#current.keys.length <= this.#nextCount() / 2) this.#fetch();
        return { key, receipt: this.#current.receipt };
      }

      const next = this.#ready.shift();
      if (next) {
        this.#use(next);
        continue;
      }

      const refill = this.#fetch();
      const error = await refill.wait();
      if (error && refill !== earlier) throw error;
    }
    throw new Error("the pool of keys is closed");
  }

  /** Returns the remaining keys to the cluster, and resolves to their number. Others are lost, never issued again. */
  async close(): Promise<number> {
    this.#closed = true;
    await this.#refill?.wait();
    return this.#drain();
  }

  /** Returns all keys of the pool to the cluster, and resolves to their number. */
  async #drain(): Promise<number> {
    const rest = [this.#current, ...this.#ready.splice(0)].flatMap((taken) => (taken?.keys.length ? [taken] : []));
    this.#current = undefined;
    this.#drained = true;

    const results = await Promise.allSettled(rest.map((taken) => this.#client.returnKeys(taken)));
    const returned = results.reduce((sum, result) => sum + (result.status === "fulfilled" ? result.value : result.reason.returned), 0);
    const failure = results.find((result) => result.status === "rejected");
    if (failure) throw Object.assign(failure.reason, { returned });
    return returned;
  }

  /**
   * Returns the number of keys for a request that starts now. Together with the current ones, they are no more than the
   * pool has handed out. A busy pool thus grows by half with each request.
   */
  #nextCount(): number {
    const room = Math.max(this.#handedOut, first) - (this.#current?.keys.length ?? 0);
    return Math.min(Math.max(room, this.#minCount), this.#size);
  }

  /** Switches to the fetched keys, and adapts the size of requests to how long the previous ones lasted. */
  #use(taken: Keys): void {
    const now = performance.now();
    if (this.#current) {
      const fit = (this.#fetched * ahead) / Math.max(now - this.#began, 1);
      this.#size = Math.floor(Math.min(Math.max(fit, this.#size / 2, this.#minSize), 4 * this.#size, this.#maxSize));
    }

    this.#current = taken;
    this.#fetched = taken.keys.length;
    this.#began = now;
  }

  /** Returns the running request, and starts one if there is none. */
  #fetch(): Refill {
    if (!this.#refill?.running) this.#refill = new Refill(this.#addKeys(this.#nextCount()), this.#client.timeout);
    return this.#refill;
  }

  /** Fetches keys. If the key space has fewer, the next request asks for half as many. */
  async #addKeys(count: number): Promise<void> {
    let taken: Keys;
    try {
      taken = await this.#client.take(count, { keyspace: this.#keyspace });
    } catch (error) {
      if (count === 1 || !(error instanceof KgsError && error.code === "keyspace_exhausted")) throw error;
      this.#size = count >> 1;
      return;
    }

    if (taken.take) {
      this.#refusal = await this.#refuse(taken.keyspace, taken.take);
      throw this.#refusal;
    }

    this.#ready.push(taken);
    if (this.#drained) await this.#drain();
  }

  /** Revokes the codes of the first request, and returns the error for all takes. */
  async #refuse(keyspace: string, take: string): Promise<FailedError> {
    const left = await this.#client.revokeTake(take, { keyspace }).then(() => "", (error) => `; revoke the take ${take}, which the pool could not: ${error.message}`);
    const problem = new Problem({ status: 409, code: "keyspace_redeemable", detail: `a pool cannot hold the codes of ${keyspace}: use Client.take${left}` });
    return new FailedError(problem.message, problem);
  }
}
