// Splits the keys of Client.exclude into requests, and sums up the responses.
import { idText } from "./json.js";
import type { Id } from "./types.js";

const maxKeys = 10_000; // of one request
const maxExamples = 10;

/** What `exclude` has done. `new`, `known` and `invalid` add up to the number of keys. */
export interface Exclusion {
  keyspace: string;
  new: number;
  /** Excluded before, named twice, in use as an alias, or left alone. */
  known: number;
  /** Texts that cannot be keys of the key space. */
  invalid: number;
  /** The first ten of them. */
  invalid_examples: InvalidKey[];
  /** The keys that kgs may have issued before they were excluded. */
  maybe_issued: string[];
  /** Those of them that are issued codes, and stay as they are. */
  left_alone: string[];
  /** The number of issued codes that `revokeIssued` has revoked instead. */
  revoked: number;
}

/** The choices of `exclude`. */
export interface ExcludeOptions {
  /** Revoke the keys that are issued codes. That cannot be undone. */
  revokeIssued?: boolean | undefined;
  /** Only report what the call would do. */
  dryRun?: boolean | undefined;
}

/** A text that cannot be a key of the key space. */
export interface InvalidKey {
  /** In the keys of the call, from 0. */
  index: number;
  /** Shortened if it is longer than any key. */
  key: string;
  reason: string;
}

/** Yields the keys of each request. It reads only one request ahead, because a table may not fit into memory. */
export async function* splitKeys(keys: Iterable<Id> | AsyncIterable<Id>): AsyncGenerator<string[], void, undefined> {
  if (typeof keys === "string") throw new TypeError("keys: want an iterable of keys, such as an array, not a single text");

  let part: string[] = [];
  let index = 0;
  for await (const key of keys) {
    // No key has white space, but the lines of a file and the values of a CHAR column do.
    part.push(idText(key, `the key at index ${index++}`).trim());
    if (part.length === maxKeys) {
      yield part;
      part = [];
    }
  }
  if (part.length > 0) yield part;
}

/** Returns the result of a call without keys. */
export function emptyExclusion(keyspace: string): Exclusion {
  return { keyspace, new: 0, known: 0, invalid: 0, invalid_examples: [], maybe_issued: [], left_alone: [], revoked: 0 };
}

/** Adds the response to the next request. */
export function addExclusion(total: Exclusion, part: Exclusion): void {
  const first = total.new + total.known + total.invalid;
  for (const example of (part.invalid_examples ?? []).slice(0, maxExamples - total.invalid_examples.length)) {
    total.invalid_examples.push({ ...example, index: first + example.index });
  }

  total.keyspace = part.keyspace;
  total.new += part.new;
  total.known += part.known;
  total.invalid += part.invalid;
  total.maybe_issued.push(...(part.maybe_issued ?? []));
  total.left_alone.push(...(part.left_alone ?? []));
  total.revoked += part.revoked ?? 0;
}
