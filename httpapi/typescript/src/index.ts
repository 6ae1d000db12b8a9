export { Client, type ClientOptions, type ChangeOptions, type KeyspaceOption, type ReadOptions } from "./client.js";
export { FailedError, KgsError, UnknownOutcomeError, type BatchResult } from "./errors.js";
export type { ExcludeOptions, Exclusion, InvalidKey } from "./exclusion.js";
export type { Keyspace, KeyState, Lease, Length } from "./keyspaces.js";
export { Pool, type PoolOptions } from "./pool.js";
export type * from "./codes.js";
export type * from "./types.js";
