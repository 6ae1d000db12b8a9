import { createHash, randomUUID } from "node:crypto";
import { Batch } from "./batch.js";
import { Call, type Cluster } from "./call.js";
import { FailedError, KgsError, UnknownOutcomeError } from "./errors.js";
import { encode, withVersion } from "./json.js";
import type { BatchLink, Keys, Link, LinkChanges, LinkQuery, NewLink } from "./types.js";

export interface ClientOptions {
  token?: string;
  /** Limits each call with all its retries, in milliseconds. Default: 15,000. */
  timeout?: number;
  /** The domain of the links. Default: that of the token, or else the default domain. */
  domain?: string;
}

export interface ReadOptions {
  /** Ends the call like a timeout. A change that was already sent then has an unknown outcome. */
  signal?: AbortSignal;
}

export interface ChangeOptions extends ReadOptions {
  /** All changes with the same key within a day take effect once. Default: a random key for this call. */
  idempotencyKey?: string;
}

const maxBatch = 10_000;
const smallReturn = 1 << 20; // bytes that all versions of kgs accept, and nginx by default

/** A client for a kgs cluster. Its calls reject with a FailedError or an UnknownOutcomeError. */
export class Client {
  readonly #cluster: Cluster;
  readonly #domain: string | undefined;

  /** Each address is a URL or `host:port`. The client does not connect yet. */
  constructor(addresses: string | readonly string[], { token, timeout = 15_000, domain }: ClientOptions = {}) {
    const list = [addresses].flat().map(baseURL);
    if (list.length === 0) throw new TypeError("no address");
    if (token && !/^[ -~]+$/.test(token)) throw new TypeError("the token contains a line break or another invalid character");
    if (!(timeout > 0 && timeout < 2 ** 31)) throw new RangeError(`timeout ${timeout}: want a positive number of milliseconds`);
    this.#cluster = { addresses: list, token, timeout, current: 0 };
    this.#domain = domain || undefined;
  }

  /** Takes 1 to 100,000 keys. If a response is lost, so are its keys, unless the call has an idempotency key. */
  async take(count = 1, { keyspace, signal, idempotencyKey }: ChangeOptions & { keyspace?: string } = {}): Promise<Keys> {
    // No key by default: with one, the request goes through the log instead of the leader's memory.
    const body = encode({ count, keyspace });
    return new Call<Keys>(this.#cluster, { method: "POST", target: "/v1/keys", body, signal, idempotencyKey, decode: JSON.parse }).run();
  }

  /** Returns unused keys of one receipt, and resolves to their number. If the request is too large, it sends parts. */
  async returnKeys({ receipt, keys }: Pick<Keys, "receipt" | "keys">, { signal, idempotencyKey }: ChangeOptions = {}): Promise<number> {
    const key = idempotencyKey || randomUUID();
    const send = async (part: string[], partKey: string): Promise<number> =>
      (await this.#change<{ returned: number }>("POST", "/v1/keys/return", { receipt, keys: part }, { signal, idempotencyKey: partKey })).returned;
    try {
      return await send(keys, key);
    } catch (error) {
      if (!(error instanceof FailedError && error.status === 413 && keys.length > 1)) throw error;
    }
    const longest = keys.reduce((most, { length }) => Math.max(most, length), 0);
    const size = Math.max(1, Math.floor(Math.max(smallReturn - receipt.length - 64, smallReturn / 2) / (longest + 3)));
    let returned = 0;
    try {
      for (let from = 0, partKey = key; from < keys.length; from += size) {
        returned += await send(keys.slice(from, from + size), partKey);
        partKey = createHash("sha256").update(partKey).digest("hex"); // the same if the call is repeated
      }
    } catch (error) {
      if (error instanceof KgsError) error.returned += returned;
      if (error instanceof UnknownOutcomeError) error.idempotencyKey = key;
      throw error;
    }
    return returned;
  }

  async createLink(link: NewLink, options: ChangeOptions = {}): Promise<Link> {
    return withVersion(await this.#change("POST", this.#target("/v1/links"), link, options));
  }

  /**
   * Creates up to 10,000 links, and resolves to a Link or a FailedError for each. If the outcome of any is unknown,
   * it rejects: send the same links again with the error's `idempotencyKey`.
   */
  async createLinks(links: readonly BatchLink[], options: ChangeOptions = {}): Promise<(Link | FailedError)[]> {
    if (links.length === 0) return [];
    if (links.length > maxBatch) throw new RangeError(`${links.length} links: at most ${maxBatch} in a batch`);
    const idempotencyKey = options.idempotencyKey || randomUUID();
    const batch = new Batch(links.length);
    const call = new Call(this.#cluster, {
      method: "POST",
      target: this.#target("/v1/links/batch"),
      body: links.map((link) => `${encode(link)}\n`).join(""),
      contentType: "application/x-ndjson",
      hold: 30_000,
      idempotencyKey,
      signal: options.signal,
      decode: (text) => batch.add(text),
    });
    try {
      await call.run();
    } catch (error) {
      if (!batch.answered) throw error; // otherwise each link has its own result
    }
    const results = batch.results(call.lostAnswer, idempotencyKey);
    const unknown = results.find((result) => result instanceof UnknownOutcomeError);
    if (!unknown) return results;
    throw Object.assign(new UnknownOutcomeError("some links of the batch may exist", unknown.cause, idempotencyKey), { results });
  }

  /** Fails with `link_not_found` if there is no such link. */
  async getLink(key: string, options: ReadOptions = {}): Promise<Link> {
    return withVersion(await this.#read(this.#target(linkPath(key)), options));
  }

  async updateLink(key: string, changes: LinkChanges, options: ChangeOptions = {}): Promise<Link> {
    return withVersion(await this.#change("PATCH", this.#target(linkPath(key)), changes, options));
  }

  /** Deletes a link. Its key is never issued again. */
  async deleteLink(key: string, options: ChangeOptions & { ifVersion?: number } = {}): Promise<void> {
    await this.#change("DELETE", this.#target(linkPath(key), { if_version: options.ifVersion }), undefined, options);
  }

  /** Yields all matching links. It reads pages as the loop needs them; the timeout applies to each page. */
  async *links(query: LinkQuery = {}, options: ReadOptions = {}): AsyncGenerator<Link, void, undefined> {
    let cursor: string | null = null;
    do {
      const page: { links: Link[]; next_cursor: string | null } = await this.#read(this.#target("/v1/links", { ...query, cursor }), options);
      yield* page.links.map(withVersion);
      cursor = page.next_cursor;
    } while (cursor);
  }

  #read<T>(target: string, { signal }: ReadOptions): Promise<T> {
    return new Call<T>(this.#cluster, { method: "GET", target, signal, decode: JSON.parse }).run();
  }

  #change<T>(method: string, target: string, body: object | undefined, { signal, idempotencyKey }: ChangeOptions): Promise<T> {
    const decode = (text: string): T => JSON.parse(method === "DELETE" ? "null" : text);
    return new Call(this.#cluster, { method, target, body: body && encode(body), signal, idempotencyKey: idempotencyKey || randomUUID(), decode }).run();
  }

  #target(path: string, parameters: object = {}): string {
    const query = new URLSearchParams();
    for (const [name, values] of Object.entries({ domain: this.#domain, ...parameters })) {
      for (const value of [values ?? []].flat() as unknown[]) query.append(name, value instanceof Date ? value.toISOString() : String(value));
    }
    return query.size > 0 ? `${path}?${query}` : path;
  }
}

function baseURL(address: string): string {
  const text = /^[^/]+:\d+\/*$/.test(address) ? `http://${address}` : address;
  const url = /^https?:\/\//.test(text) && URL.canParse(text) ? new URL(text) : undefined;
  if (!url || url.username || url.password || url.search || url.hash) {
    throw new TypeError(`address "${address.replace(/[^/]*@/, "")}": want host:port, http://host:port or https://host:port, without a user`);
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

function linkPath(key: string): string {
  if (["", ".", ".."].includes(key)) throw new TypeError(`"${key}" is not a key`); // it would name another route
  return `/v1/links/${encodeURIComponent(key)}`;
}
