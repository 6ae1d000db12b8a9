// Bounds on what a client does at a time. The package comment of the Go client explains them.

// All times are in milliseconds.
const maxSlots = 1024;
const growth = 5; // the slots that one success earns at most
const minLatency = 20; // what quicker operations count as
// If no operation has been as quick as the fastest one for so long, a budget assumes a longer path, up to longPath.
const fastestMemory = 60_000;
const longPath = 100;

/** What a budget knows about an operation. */
export interface Operation {
  /** The operation has ended by then. */
  readonly deadline: number;
  readonly maxHorizon: number;
  /** The budget calls this when it grants the slot. */
  wake(): void;
}

/** The right to run one operation, or the request for that right. */
export interface Slot extends Operation {
  state: "waiting" | "granted" | "released";
  readonly requestedAt: number;
  /** Then its latency says nothing, because a node may refuse at once. */
  isRefused?: boolean;
}

/** Limits how many operations run at a time. The limit follows the rate of their successes. */
export class Budget {
  readonly #running = new Map<Slot, number>(); // with the times of their grants
  readonly #waiting: Slot[] = []; // the oldest first; a withdrawn one stays until it is at an end
  #emptyAt = 0; // when a request has last found #waiting empty
  #base: number;
  #earned = 0; // slots beyond the base, at #earnedAt
  #earnedAt = 0;
  #latency = minLatency; // of the latest success
  #fastest = Infinity;
  #fastestAt = 0;

  constructor(readonly minBase: number, readonly maxBase: number) {
    this.#base = maxBase;
  }

  /** Returns a slot, which may have to wait for earlier ones. The caller must release it in either case. */
  request(operation: Operation): Slot {
    const slot: Slot = { ...operation, state: "waiting", requestedAt: performance.now() };
    if (!this.#trimWaiting()) this.#emptyAt = slot.requestedAt;

    this.#waiting.push(slot);
    this.#grant();
    return slot;
  }

  /** Ends the operation, or withdraws the request. Without a result, the limit stays as it is. */
  release(slot: Slot, succeeded?: boolean): void {
    const grantedAt = this.#running.get(slot);
    this.#running.delete(slot);
    slot.state = "released";

    if (grantedAt !== undefined && succeeded !== undefined) this.#record(slot, succeeded, performance.now() - grantedAt);
    this.#grant();
  }

  /** Reports whether failures have reduced the base as far as they can. */
  isAtMinimum(): boolean {
    return this.#base === this.minBase;
  }

  #record(slot: Slot, succeeded: boolean, elapsed: number): void {
    const took = Math.max(elapsed, minLatency);
    this.#earned = this.#earnedNow();
    this.#earnedAt = performance.now();

    if (succeeded) {
      this.#base = Math.min(this.#base + 1, this.maxBase);
      if (!slot.isRefused) this.#noteLatency(took);
      this.#earned += this.#horizon(slot) / took;
      this.#latency = took;
    } else {
      this.#base = Math.max(Math.floor(this.#base / 2), this.minBase);
      this.#earned = Math.max(this.#earned - 1, 0);
    }
  }

  /** Returns at least twice the fastest latency, or the budget could not grow. */
  #horizon({ maxHorizon }: Slot): number {
    const fastest = this.#fastest === Infinity ? minLatency : this.#fastest;
    return Math.max(Math.min(growth * fastest, maxHorizon), 2 * fastest);
  }

  #noteLatency(took: number): void {
    if (took <= this.#fastest) {
      this.#fastest = took;
      this.#fastestAt = performance.now();
    } else if (performance.now() - this.#fastestAt > fastestMemory) {
      this.#fastest = Math.max(this.#fastest, Math.min(took, longPath));
    }
  }

  #earnedNow(): number {
    return this.#earned * Math.exp(Math.min(this.#earnedAt - performance.now(), 0) / this.#latency);
  }

  #grant(): void {
    this.#expire();

    const limit = Math.min(this.#base + Math.floor(this.#earnedNow()), maxSlots);
    while (this.#trimWaiting() && this.#running.size < limit) {
      const slot = this.#prefersNewest() ? this.#waiting.pop()! : this.#waiting.shift()!;
      if (slot.state !== "waiting") continue;

      this.#running.set(slot, performance.now());
      slot.state = "granted";
      slot.wake();
    }
  }

  /** Reports whether the oldest operation has spent half of its time in a backlog that has lasted for all of it. */
  #prefersNewest(): boolean {
    const now = performance.now();
    const left = this.#waiting[0]!.deadline - now;
    const waited = now - this.#waiting[0]!.requestedAt;
    return waited > left && now - this.#emptyAt > waited + left;
  }

  /** Removes the oldest requests if they have ended, and reports whether any is left. */
  #trimWaiting(): boolean {
    while (this.#waiting.length > 0 && hasEnded(this.#waiting[0]!)) this.#waiting.shift();
    return this.#waiting.length > 0;
  }

  /**
   * Counts the overdue slots as failures. Some platforms, such as Cloudflare Workers, drop the calls of a canceled
   * request, which then release nothing. It takes the next call to free those slots.
   */
  #expire(): void {
    for (const [slot, grantedAt] of this.#running) {
      if (slot.deadline > performance.now()) break;
      this.#running.delete(slot);
      this.#record(slot, false, slot.deadline - grantedAt);
    }
  }
}

function hasEnded(request: Slot): boolean {
  return request.state !== "waiting" || request.deadline <= performance.now();
}

/** The budgets of one kind of call. */
export class Lane {
  readonly calls = new Budget(4, 8);
  /** For calls with more than one open attempt. */
  readonly hedges = new Budget(1, 4);
  hedgeLostAt = -Infinity;
  /** Why the latest attempt has failed, if that could happen to any call. */
  obstacle?: Error;
}

/** Keeps the kinds of call from starving each other. */
export class Lanes {
  readonly takes = new Lane();
  readonly long = new Lane();
  readonly writes = new Lane();
  readonly reads = new Lane();
}
