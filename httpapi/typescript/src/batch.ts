import { FailedError, Problem, UnknownOutcomeError, type BatchResult, type ProblemBody } from "./errors.js";
import { withVersion } from "./json.js";
import type { Link } from "./types.js";

// A line has no log index, so only its code can show that the log has refused it.
const loggedCodes = new Set(["alias_taken", "key_not_taken", "key_bound", "idempotency_mismatch"]);

/** Combines the responses to all attempts of a batch. */
export class Batch {
  readonly #lines: (Link | Problem)[] = [];
  readonly #unclear = new Set<number>(); // some response has left the outcome of these lines open

  constructor(readonly size: number) {}

  get answered(): boolean {
    return this.#lines.length > 0;
  }

  /** Adds a response. Throws the problem of a line that needs another attempt, preferably an unclear one. */
  add(text: string): void {
    const lines = text.trimEnd().split("\n").map((line) => JSON.parse(line) as Link | (ProblemBody & { code: string }));
    if (lines.length !== this.size) throw new Error(`the response has ${lines.length} results for ${this.size} links`);
    for (const [i, line] of lines.entries()) {
      const before = this.#lines[i];
      if (before && !(before instanceof Problem)) continue;
      const now = "code" in line ? new Problem(line) : withVersion(line);
      if (now instanceof Problem && now.unclear) this.#unclear.add(i);
      else if (now instanceof Problem && before?.lasting) continue;
      this.#lines[i] = now;
    }
    const open = this.#lines.filter((line) => line instanceof Problem).filter((line) => !line.lasting);
    if (open.length > 0) throw open.find((line) => line.unclear) ?? open[0];
  }

  /** A refusal is only a failure if no other attempt can have created the link. */
  results(lostAnswer: boolean, idempotencyKey: string): BatchResult[] {
    return this.#lines.map((line, i) => {
      if (!(line instanceof Problem)) return line;
      const unknown = (lostAnswer || this.#unclear.has(i)) && !loggedCodes.has(line.code);
      return unknown ? new UnknownOutcomeError(line.message, line, idempotencyKey) : new FailedError(line.message, line);
    });
  }
}
