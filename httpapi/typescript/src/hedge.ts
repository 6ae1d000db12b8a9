// How long an attempt may be silent before the call starts another one. All times are in milliseconds.

export const minHedgeDelay = 200;
export const maxHedgeDelay = 3000; // an election takes less
export const hedgesPerDelay = 8; // the number of open attempts after which the delay doubles
// Larger bodies go to one node at a time, because their copies would compete for a slow connection.
export const maxHedged = 64 << 10;
const urgentTimeout = 5000; // such calls have no time to wait for a winner, so the first of a series lifts the throttle
const freeHedgeTime = 1000; // how long the throttle of hedges stays lifted
const earlyHedgeTime = 30_000; // how long a client remembers that its only address leads to a silent node too

/** Returns how long a node may be silent, so that each node gets its share of the time. */
export function hedgeDelay(timeout: number, addresses: number): number {
  return Math.max(minHedgeDelay, Math.min(maxHedgeDelay, timeout / (addresses + 1)));
}

/** Keeps hedges from multiplying the load while all nodes are slow. */
export class HedgeThrottle {
  /** An attempt that beats an older one lifts the throttle. */
  liftedAt = -Infinity;
  #allowedAt = -Infinity;
  #urgentAt = -Infinity; // when an urgent call has last found the one hedge taken

  /** Reports whether a hedge may start now: one in each minHedgeDelay, or any while the throttle is lifted. */
  allow(timeout: number): boolean {
    const now = performance.now();
    if (now - this.#allowedAt >= minHedgeDelay) {
      this.#allowedAt = now;
      return true;
    }

    if (timeout <= urgentTimeout) {
      if (now - this.#urgentAt >= freeHedgeTime) this.liftedAt = now;
      this.#urgentAt = now;
    }
    return now - this.liftedAt < freeHedgeTime;
  }
}

/**
 * Is on while a silent attempt has probably gone to a silent node behind a load balancer. Early hedges would only add
 * to the load of slow nodes, so a slow response suspends them, and a second one in a row ends them.
 */
export class EarlyHedging {
  #until = 0;
  #wasSlow = false; // the latest response

  isOn(): boolean {
    return performance.now() < this.#until && !this.#wasSlow;
  }

  /** Learns from a response. It may have beaten an attempt that had been silent for the whole delay. */
  record(took: number, beatSilentAttempt: boolean): void {
    const isSlow = took >= minHedgeDelay;
    if (isSlow && this.#wasSlow) this.#until = 0;
    if (!isSlow && beatSilentAttempt) this.#until = performance.now() + earlyHedgeTime;
    this.#wasSlow = isSlow;
  }
}
