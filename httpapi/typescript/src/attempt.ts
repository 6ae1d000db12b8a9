import { Problem, type ProblemBody } from "./errors.js";

/** No node has sent the successful response. It may be a proxy's form for signing in. */
export class ForeignResponse extends Error {}

/** One attempt to send a request to a node. */
export class Attempt {
  /** The node may have received the request. */
  sent = false;
  /** The body of a successful response, or the reason why there is none. */
  result?: string | Error;
  /** The response says that an earlier request made the change. */
  replayed = false;
  readonly began = performance.now();
  readonly #abort = new AbortController();

  constructor(readonly at: number, readonly fields: readonly string[]) {}

  /** Sets `result`. With `pingMs`, it sends the request only if the node first responds within that time. */
  async send(base: string, target: string, request: RequestInit, pingMs?: number): Promise<void> {
    // By default, the fetch of Next.js 13 and 14 caches even a POST, whatever the response's headers say.
    const common = { cache: "no-store", redirect: "manual", signal: this.#abort.signal } as const;
    try {
      if (pingMs !== undefined) {
        const timer = setTimeout(() => this.cancel(), pingMs);
        await fetch(`${base}/livez`, common).then((pong) => pong.text()).finally(() => clearTimeout(timer));
      }
      this.sent = true;
      const response = await fetch(base + target, { ...request, ...common });
      this.replayed = response.headers.get("Idempotent-Replay") === "true";
      this.result = await read(response, this.fields);
    } catch (error) {
      const cause = isError(error) && error.name === "TypeError" && error.cause ? error.cause : error; // fetch wraps the reason
      this.sent &&= !neverConnected(cause);
      this.result = isError(cause) ? cause : new Error(String(cause));
    }
  }

  cancel(): void {
    this.#abort.abort(new Error("it does not respond"));
  }
}

async function read(response: Response, fields: readonly string[]): Promise<string | Error> {
  const { status, headers } = response;
  const text = await response.text();
  const type = headers.get("Content-Type") ?? "";
  if (response.ok) {
    // A gateway may drop the header, so a response without it counts if it looks like a node's.
    if (headers.has("X-Kgs-Node") || (fields.length > 0 ? hasAny(text, fields) : status === 204)) return text;
    const what = type.startsWith("text/html") ? "a web page" : "from another service";
    return new ForeignResponse(`the response is ${what}: check that the address leads to a kgs node`);
  }
  let body: Partial<ProblemBody> = { title: response.statusText };
  if (type.startsWith("application/problem+json")) {
    try {
      body = { ...body, ...JSON.parse(text) };
    } catch {
      // Without a code, it counts as the response of a proxy.
    }
  } else if (headers.has("Location")) {
    body.detail = `it redirects to ${headers.get("Location")}, which may be the address to use`;
  } else if (text.includes("HTTP request to an HTTPS server")) {
    body.detail = "this node serves HTTPS: use https:// in its address";
  }
  return new Problem({ ...body, status }, headers);
}

/** Reports whether the text, or the first line of a batch, is a JSON object with one of the fields. */
function hasAny(text: string, fields: readonly string[]): boolean {
  try {
    const first = JSON.parse(text.split(/\n(?=\{)/, 1)[0]!);
    return fields.some((name) => Object.hasOwn(first, name));
  } catch {
    return false;
  }
}

/** Jest runs tests in a context with its own classes, so that the errors of fetch are no instances of Error. */
function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

const unverified = /^CERT_|_CERT(_|$)|^UNABLE_TO_VERIFY_LEAF_SIGNATURE$/;
const unknownAuthority = /SELF_SIGNED|ISSUER|SIGNATURE/;

function codeOf(error: unknown): string {
  return String((error as NodeJS.ErrnoException | undefined)?.code);
}

/** Reports whether the error is that of a certificate which has failed verification. */
export function isUnverified(error: unknown): boolean {
  return unverified.test(codeOf(error));
}

/** Reports whether a certificate has failed because this process does not trust its CA. */
export function lacksAuthority(error: unknown): boolean {
  return isUnverified(error) && unknownAuthority.test(codeOf(error));
}

/** Reports whether the error proves that there was no connection. fetch does not tell in any other way. */
function neverConnected(error: unknown): boolean {
  const { errors, syscall, code } = error as NodeJS.ErrnoException & Partial<AggregateError>;
  if (Array.isArray(errors)) return errors.every(neverConnected); // one for each address of a name
  return syscall === "connect" || syscall === "getaddrinfo" || code === "UND_ERR_CONNECT_TIMEOUT" || isUnverified(error);
}
