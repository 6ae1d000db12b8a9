"""How long an attempt may be silent before the call starts another one. All times are in seconds."""

import math
from time import monotonic

MIN_HEDGE_DELAY = 0.2
MAX_HEDGE_DELAY = 3.0  # an election takes less
HEDGES_PER_DELAY = 8  # the number of open attempts after which the delay doubles
URGENT_TIMEOUT = 5.0  # such calls have no time to wait for a winner, so the first of a series lifts the throttle
FREE_HEDGE_TIME = 1.0  # how long the throttle of hedges stays lifted
EARLY_HEDGE_TIME = 30.0  # how long a client remembers that its only address leads to a silent node too
# Larger bodies go to one node at a time, because their copies would compete for a slow connection.
MAX_HEDGED = 64 << 10


def hedge_delay(timeout: float, addresses: int) -> float:
    """Return how long a node may be silent, so that each node gets its share of the time."""
    return max(MIN_HEDGE_DELAY, min(MAX_HEDGE_DELAY, timeout / (addresses + 1)))


class HedgeThrottle:
    """Keeps hedges from multiplying the load while all nodes are slow."""

    def __init__(self) -> None:
        self.lifted_at = -math.inf  # an attempt that beats an older one lifts the throttle
        self._allowed_at = -math.inf
        self._urgent_at = -math.inf  # when an urgent call has last found the one hedge taken

    def allow(self, timeout: float) -> bool:
        """Report whether a hedge may start now: one in each MIN_HEDGE_DELAY, or any while the throttle is lifted."""
        now = monotonic()
        if now - self._allowed_at >= MIN_HEDGE_DELAY:
            self._allowed_at = now
            return True

        if timeout <= URGENT_TIMEOUT:
            if now - self._urgent_at >= FREE_HEDGE_TIME:
                self.lifted_at = now
            self._urgent_at = now
        return now - self.lifted_at < FREE_HEDGE_TIME


class EarlyHedging:
    """Is on while a silent attempt has probably gone to a silent node behind a load balancer.

    Early hedges would only add to the load of slow nodes, so a slow response suspends them, and a second one in a row
    ends them.
    """

    def __init__(self) -> None:
        self._until = -math.inf
        self._was_slow = False  # the latest response

    def is_on(self) -> bool:
        return monotonic() < self._until and not self._was_slow

    def record(self, took: float, beat_silent_attempt: bool) -> None:
        """Learn from a response. It may have beaten an attempt that had been silent for the whole delay."""
        is_slow = took >= MIN_HEDGE_DELAY
        if is_slow and self._was_slow:
            self._until = -math.inf
        elif not is_slow and beat_silent_attempt:
            self._until = monotonic() + EARLY_HEDGE_TIME
        self._was_slow = is_slow
