import type { Client } from "./client.js";
import { FailedError, KgsError, Problem } from "./errors.js";
import { readOptions } from "./options.js";
import type { Keys } from "./types.js";

export interface PoolOptions {
  keyspace?: string;
  /** The fewest keys per request, unless the key space has no more. Default: 100. */
  min?: number;
  /** The most keys per request. A crash of the program loses up to twice as many. Default: 10,000. */
  max?: number;
}

const ahead = 2000; // how long the keys of one request should last, in milliseconds

/**
 * Fetches keys in advance: as many as were used in two seconds recently. Workers of `node:cluster` and
 * `node:worker_threads` share no objects, so each has its own pool and its own keys.
 *
 * A pool refuses a redeemable key space with `keyspace_redeemable`, because the codes in it would be valid already.
 */
export class Pool {
  readonly #client: Client;
  readonly #keyspace: string | undefined;
  readonly #min: number;
  readonly #max: number;
  #size: number; // of the next request
  #current?: Keys;
  #next?: Keys;
  #began = 0;
  #fetching?: Promise<void>;
  #refusal?: FailedError;
  #closed = false;

  /** The pool fetches nothing before the first `take`. */
  constructor(client: Client, options: PoolOptions = {}) {
    let { keyspace, min, max } = readOptions(options, "keyspace", "min", "max");
    min ??= Math.min(100, max ?? 100);
    max ??= Math.max(10_000, min);
    if (!(Number.isInteger(min) && Number.isInteger(max) && min >= 1 && min <= max && max <= 100_000)) {
      throw new RangeError(`pool of ${min} to ${max} keys: want 1 <= min <= max <= 100000`);
    }
    this.#client = client;
    this.#keyspace = keyspace;
    this.#size = this.#min = min;
    this.#max = max;
  }

  /** Resolves to a key that no one else has received or will receive. It only waits if the pool is empty. */
  async take(): Promise<string> {
    return (await this.takeWithReceipt()).key;
  }

  /** Like `take`, with the receipt that some key spaces require for a link. */
  async takeWithReceipt(): Promise<{ key: string; receipt: string }> {
    while (!this.#closed) {
      const key = this.#current?.keys.pop();
      if (this.#current && key !== undefined) {
        // If this request fails, the take that finds the pool empty makes its own and reports the error.
        if (!this.#next && this.#current.keys.length <= this.#size / 2) this.#fetch().catch(() => {});
        return { key, receipt: this.#current.receipt };
      }
      if (this.#next) this.#use(this.#next);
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

  /** Switches to the fetched keys, and adapts the size of the next request to how long the previous ones lasted. */
  #use(taken: Keys): void {
    const now = performance.now();
    if (this.#current) {
      const fit = (this.#size * ahead) / Math.max(now - this.#began, 1);
      this.#size = Math.floor(Math.min(Math.max(fit, this.#size / 2, this.#min), 4 * this.#size, this.#max));
    }
    this.#current = taken;
    this.#next = undefined;
    this.#began = now;
  }

  #fetch(): Promise<void> {
    return (this.#fetching ??= this.#takeUpToSize().finally(() => (this.#fetching = undefined)));
  }

  /** A key space refuses a request for more keys than it has left, so this then asks for half as many. */
  async #takeUpToSize(): Promise<void> {
    if (this.#refusal) throw this.#refusal;
    for (;;) {
      try {
        const taken = await this.#client.take(this.#size, { keyspace: this.#keyspace });
        if (taken.take) throw (this.#refusal = await this.#refuse(taken.keyspace, taken.take));
        this.#next = taken;
        return;
      } catch (error) {
        if (this.#size === 1 || !(error instanceof KgsError && error.code === "keyspace_exhausted")) throw error;
        this.#size >>= 1;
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
