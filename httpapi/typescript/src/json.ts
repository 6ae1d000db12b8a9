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

/** Adds the version 0, which nodes leave out. Otherwise `if_version: link.version` would be no condition. */
export function withVersion(link: Link): Link {
  link.version ??= 0;
  return link;
}
