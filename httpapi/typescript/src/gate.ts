// Holds back calls while no node answers. gate.go in the Go client explains the rules.

// All times are in milliseconds.
const minCalls = 16; // may always run
const maxSilence = 500;
const recentTime = 1000; // see endSilence
const probeInterval = 100;
const growEvery = 8; // answers

/** The place of a call in a gate. */
export interface Turn {
  readonly enteredAt: number;
  readonly deadline: number;
  /** The gate calls this when the call may start. */
  readonly wake: () => void;
  isWaiting: boolean;
  /** It has started like a new call although others were waiting. */
  hasOvertaken: boolean;
}

/** Holds back new calls while no node answers, and then starts them at the pace of the answers. */
export class Gate {
  /** Why the latest attempt has failed, if that could happen to any call. */
  obstacle?: Error;
  readonly #running = new Set<Turn>();
  readonly #waiting: Turn[] = []; // the oldest first; one that has ended stays until it is at an end
  #answers = 0;
  #quietSince = -Infinity; // the latest answer or no_leader, or the latest call that found fewer than minCalls running
  #emptyAt = -Infinity; // when a call has last found #waiting empty
  #probedAt = -Infinity;

  constructor(readonly maxCalls: number) {}

  /** Returns the turn of a call. The call must leave, whether it has started or not. */
  enter(deadline: number, wake: () => void): Turn {
    this.#expire();
    const now = performance.now();
    const othersWait = this.#trimWaiting();
    if (this.#running.size < minCalls) this.#quietSince = now;
    if (!othersWait) this.#emptyAt = now;

    const isWaiting = this.#running.size >= this.maxCalls || now - this.#quietSince >= maxSilence;
    const turn = { enteredAt: now, deadline, wake, isWaiting, hasOvertaken: othersWait && !isWaiting };
    if (isWaiting) this.#waiting.push(turn);
    else this.#running.add(turn);
    return turn;
  }

  /** Ends the turn. Only the first call has an effect. */
  leave(turn: Turn, isAnswered: boolean): void {
    const wasFull = this.#running.size >= this.maxCalls;
    turn.isWaiting = false;
    if (!this.#running.delete(turn)) return;
    if (isAnswered) this.endSilence();

    // A call that has overtaken passes on no turn, or the running calls would grow with each new one.
    // At the limit it does, or a caller that calls again at once would keep its place for ever.
    if (isAnswered && (wasFull || !turn.hasOvertaken)) {
      this.#answers++;
      this.#admit(this.#answers % growEvery === 0 ? 2 : 1);
    } else {
      this.#admit(0);
    }
  }

  /**
   * Starts the newest waiting call in each probeInterval. The older ones may be stuck like the running ones.
   * Each waiting call must call it again after the returned time, because a timer of the gate could be dropped; see #expire.
   */
  probe(): number {
    this.#expire();
    const isDue = performance.now() - this.#probedAt >= probeInterval;
    if (isDue && this.#trimWaiting() && this.#running.size < this.maxCalls) {
      this.#probedAt = performance.now();
      this.#start(this.#waiting.pop()!);
    }
    return probeInterval * (1 + this.#waiting.length / 100); // in a long queue, the others probe too
  }

  /** Starts so many waiting calls, or more if fewer than minCalls would run. */
  #admit(count: number): void {
    const limit = Math.min(Math.max(this.#running.size + count, minCalls), this.maxCalls);
    while (this.#trimWaiting() && this.#running.size < limit) {
      this.#start(this.#prefersNewest() ? this.#waiting.pop()! : this.#waiting.shift()!);
    }
  }

  /** Notes an answer or a no_leader. After a silence, the calls that have only just come start like new ones. */
  endSilence(): void {
    const wasSilent = performance.now() - this.#quietSince >= maxSilence;
    this.#quietSince = performance.now();
    if (!wasSilent) return;

    while (this.#trimWaiting() && this.#running.size < this.maxCalls) {
      const newest = this.#waiting.at(-1)!;
      if (performance.now() - newest.enteredAt >= recentTime) return;
      newest.hasOvertaken = true;
      this.#start(this.#waiting.pop()!);
    }
  }

  #start(turn: Turn): void {
    this.#running.add(turn);
    turn.isWaiting = false;
    turn.wake();
  }

  /** Reports whether the oldest call has spent half of its time in a backlog that has lasted for all of it. */
  #prefersNewest(): boolean {
    const now = performance.now();
    const left = this.#waiting[0]!.deadline - now;
    const waited = now - this.#waiting[0]!.enteredAt;
    return waited > left && now - this.#emptyAt > waited + left;
  }

  /** Removes the calls that have ended from both ends of the queue, and reports whether any is left. */
  #trimWaiting(): boolean {
    while (hasEnded(this.#waiting[0])) this.#waiting.shift();
    while (hasEnded(this.#waiting.at(-1))) this.#waiting.pop();
    return this.#waiting.length > 0;
  }

  /** Ends the overdue turns. Cloudflare Workers drop the calls and timers of a request once it is answered. */
  #expire(): void {
    for (const turn of this.#running) {
      if (turn.deadline > performance.now()) break;
      this.leave(turn, false);
    }
  }
}

function hasEnded(turn: Turn | undefined): boolean {
  return turn !== undefined && (!turn.isWaiting || turn.deadline <= performance.now());
}
