import type { Link } from "./types.js";

/** Encodes a body. JSON.stringify alone turns NaN and invalid dates into null, so a link would lose its limit. */
export function encode(body: object): string {
  return JSON.stringify(body, function (this: Record<string, unknown>, name, value: unknown) {
    const given = this[name];
    if ((typeof given === "number" || given instanceof Date) && !Number.isFinite(Number(given))) {
      throw new RangeError(`${name}: cannot send ${given}`);
    }
    return value;
  });
}

/** Returns the text of an id. It refuses a number that may have been rounded, because that would name something else. */
export function idText(id: unknown, what: string): string {
  if (typeof id === "string" || typeof id === "bigint" || Number.isSafeInteger(id)) return String(id);
  const got = typeof id === "number" || id === null ? String(id) : `a value of type ${typeof id}`;
  throw new TypeError(`${what}: want a string, a bigint or a safe integer, not ${got}`);
}

/** Adds the version 0, which nodes leave out. Otherwise `if_version: link.version` would be no condition. */
export function withVersion(link: Link): Link {
  link.version ??= 0;
  return link;
}
