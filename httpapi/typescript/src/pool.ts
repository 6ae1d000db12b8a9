import type { Client } from "./client.js";
import { FailedError, KgsError, Problem } from "./errors.js";
import { readOptions } from "./options.js";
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
  #next?: Keys;
  #fetching?: Promise<void>;
  #refusal?: FailedError;
  #closed = false;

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
   * with the error of a request that began after the call, so without a cluster it can wait for twice the client's timeout.
   */
  async take(): Promise<string> {
    return (await this.takeWithReceipt()).key;
  }

  /** Like `take`, with the receipt that some key spaces require for a link. */
  async takeWithReceipt(): Promise<{ key: string; receipt: string }> {
    // The error of this request may say nothing about the cluster: a serverless platform may have frozen the process
    // until the request timed out.
    const earlier = this.#fetching;

    while (!this.#closed) {
      const key = this.#current?.keys.pop();
      if (this.#current && key !== undefined) {
        this.#handedOut++;
        // If this request fails, the take that finds the pool empty makes its own and reports the error.
        if (!this.#next && this.#current.keys.length <= this.#nextCount() / 2) this.#fetch().catch(() => {});
        return { key, receipt: this.#current.receipt };
      }

      if (this.#next) this.#use(this.#next);
      else if (earlier && this.#fetching === earlier) await earlier.catch(() => {});
      else await this.#fetch();
    }
    throw new Error("the pool of keys is closed");
  }

  /** Returns the remaining keys to the cluster, and resolves to their number. Others are lost, never issued again. */
  async close(): Promise<number> {
    this.#closed = true;
    await this.#fetching?.catch(() => {});
    const rest = [this.#current, this.#next].flatMap((taken) => (taken?.keys.length ? [taken] : []));
    this.#current = this.#next = undefined;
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
    this.#next = undefined;
  }

  /** Returns the running request, and starts one if there is none. */
  #fetch(): Promise<void> {
    return (this.#fetching ??= this.#takeUpTo(this.#nextCount()).finally(() => (this.#fetching = undefined)));
  }

  /** A key space refuses a request for more keys than it has left, so this then asks for half as many. */
  async #takeUpTo(count: number): Promise<void> {
    if (this.#refusal) throw this.#refusal;
    for (;;) {
      try {
        const taken = await this.#client.take(count, { keyspace: this.#keyspace });
        if (taken.take) throw (this.#refusal = await this.#refuse(taken.keyspace, taken.take));
        this.#next = taken;
        return;
      } catch (error) {
        if (count === 1 || !(error instanceof KgsError && error.code === "keyspace_exhausted")) throw error;
        count >>= 1;
        this.#size = count;
      }
    }
  }

  /** Revokes the codes of the first request, and returns the error for all takes. */
  async #refuse(keyspace: string, take: string): Promise<FailedError> {
    const left = await this.#client.revokeTake(take, { keyspace }).then(() => "", (error) => `; revoke the take ${take}, which the pool could not: ${error.message}`);
    const problem = new Problem({ status: 409, code: "keyspace_redeemable", detail: `a pool cannot hold the codes of ${keyspace}: use Client.take${left}` });
    return new FailedError(problem.message, problem);
  }
}
