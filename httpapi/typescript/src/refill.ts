import { UnknownOutcomeError } from "./errors.js";

const slack = 1000; // milliseconds beyond the client's timeout, so that a call that times out can report its own error
const maxDelay = 2 ** 31 - 1; // setTimeout would fire at once after a longer one

/** A pool's request for keys, which runs in the background. A caller that waits for it gives up at its deadline. */
export class Refill {
  /** It has neither finished nor been forgotten. */
  running = true;
  #error?: unknown;
  readonly #deadline: number;
  readonly #waiters: (() => void)[] = [];

  constructor(work: Promise<void>, timeout: number) {
    this.#deadline = performance.now() + timeout + slack;
    work.then(() => this.#end(), (error) => this.#end(error));
  }

  /** Resolves to the error of the request once it has finished. At the deadline, it forgets the request and resolves to a timeout. */
  async wait(): Promise<unknown> {
    if (!this.running) return this.#error;

    // Each caller needs its own timer: a runtime that drops the request also drops the timers that began with it.
    const delay = Math.min(Math.max(this.#deadline - performance.now(), 0), maxDelay);
    const timer = setTimeout(() => this.#end(new UnknownOutcomeError("the pool's request for keys timed out")), delay);
    await new Promise<void>((resolve) => this.#waiters.push(resolve));
    clearTimeout(timer);
    return this.#error;
  }

  #end(error?: unknown): void {
    if (!this.running) return;

    this.running = false;
    this.#error = error;
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
