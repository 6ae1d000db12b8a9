// The fields have the names of the HTTP API. The page /docs of a node explains each.

/** An id from the caller's database, such as an order number. kgs gets it as a text. */
export type Id = string | number | bigint;

/** Keys that were issued to this caller only. */
export interface Keys {
  keyspace: string;
  keys: string[];
  /** Proves that the keys were taken. It is needed to return them. */
  receipt: string;
  /** The id of the take, in a redeemable key space. */
  take?: string;
  /** Set if the key space now has so many codes that they can be guessed. Show it to whoever issues them. */
  warning?: string;
  /** When the codes become valid, in RFC 3339. Absent if they have no start. */
  not_before?: string;
  /** When the codes expire, in RFC 3339. Absent if they never do. */
  expires_at?: string;
}

/** Redirects the visitors who meet all its conditions to `url`. */
export interface Rule {
  url: string;
  device?: string;
  languages?: string[];
  countries?: string[];
  query?: string[];
  from?: Date | string;
  before?: Date | string;
}

export interface LinkSettings {
  title?: string;
  tags?: string[];
  redirect?: 301 | 302 | 307 | 308;
  /** The link is kept afterwards, unless an admin has set a retention. */
  expires_at?: Date | string;
  /** Instead of `expires_at`: a duration such as `"24h"`. */
  ttl?: string;
  not_before?: Date | string;
  max_visits?: number;
  /** A paused link does not redirect, but keeps its key and its statistics. */
  paused?: boolean;
  forward_query?: boolean;
  rules?: Rule[];
  password?: string;
  password_hash?: string;
}

/** A link to create. Without `alias` or `key`, it gets a generated key. */
export interface NewLink extends LinkSettings {
  url: string;
  alias?: string;
  /** A key that was taken before. Some key spaces require its `receipt`. */
  key?: string;
  receipt?: string;
  keyspace?: string;
  domain?: string;
  find_if_exists?: boolean;
}

export interface BatchLink extends NewLink {
  /** Creates the link once, even if it is sent again in another batch. */
  idempotency_key?: string;
  /** Instead of a long `receipt`: the number of an earlier link that has it, from 1. */
  receipt_line?: number;
}

/** Absent fields stay as they are. `""`, `[]` and 0 clear a field. */
export interface LinkChanges extends LinkSettings {
  url?: string;
  /** Only for editors and admins. */
  owner?: string;
  /** Fails with `link_changed` if the link has another version. */
  if_version?: number;
}

/** A stored link. Its times are in RFC 3339. */
export interface Link {
  key: string;
  short_url: string;
  url: string;
  created_at: string;
  redirect: number;
  alias: boolean;
  domain?: string;
  title?: string;
  tags?: string[];
  owner?: string;
  created_by?: string;
  updated_by?: string;
  /** Starts at 0. Each edit adds 1. */
  version: number;
  updated_at?: string;
  expires_at?: string;
  not_before?: string;
  max_visits?: number;
  visits?: number;
  visits_left?: number;
  paused?: boolean;
  /** When an expired link will be deleted. Only in reads, and absent if the cluster keeps it for ever. */
  deletes_at?: string;
  /** The token cannot change or delete the link. Only in reads. */
  read_only?: boolean;
  forward_query?: boolean;
  rules?: Rule[];
  has_password?: boolean;
  /** In a batch, if an earlier request created the link: what has happened to it since. */
  replay?: "unchanged" | "changed" | "deleted" | "unknown";
}

/** A link must meet all given conditions. */
export interface LinkQuery {
  tag?: string | string[];
  search?: string;
  q?: string;
  owner?: string;
  no_owner?: boolean;
  state?: "active" | "scheduled" | "paused" | "expired" | "used_up";
  created_since?: Date | string;
  created_before?: Date | string;
  order?: "key" | "newest" | "updated" | "visits" | "people";
  /** The size of a page, up to 1,000. It does not limit the total. */
  limit?: number;
}
