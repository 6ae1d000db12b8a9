import { randomUUID } from "node:crypto";

/**
 * Returns a new idempotency key, which is a version 7 UUID (RFC 9562). The key begins with the time, so the nodes store
 * the records of recent requests side by side. Its 74 random bits make it unique, so a wrong clock does no harm.
 */
export function newKey(): string {
  const time = Math.max(Date.now(), 0).toString(16).padStart(12, "0").slice(-12);
  const random = randomUUID().slice(15); // all that follows the version digit, with the variant
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random}`;
}
