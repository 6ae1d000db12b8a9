"""Bounds on what a client does at a time. The package comment of the Go client explains them."""

from __future__ import annotations

import math
import sys
import threading
from collections import OrderedDict
from collections.abc import Callable
from time import monotonic

# All times are in seconds.
MAX_SLOTS = 1024
GROWTH = 5  # the slots that one success earns at most
MIN_LATENCY = 0.02  # what quicker operations count as
# If no operation has been as quick as the fastest one for so long, a budget assumes a longer path, up to LONG_PATH.
FASTEST_MEMORY = 60.0
LONG_PATH = 0.1


class Slot:
    """The right to run one operation, or the request for that right."""

    def __init__(
        self, deadline: float, max_horizon: float, max_hold: float = math.inf, wake: Callable[[], None] = lambda: None
    ) -> None:
        self.requested_at = monotonic()
        self.deadline = deadline
        self.max_horizon = max_horizon
        self.max_hold = max_hold  # a slot is free again after so long, or after its deadline
        self.wake = wake  # for a caller that waits for other things too
        self.granted = threading.Event()
        self.is_refused = False  # then its latency says nothing, because a node may refuse at once


class Budget:
    """Limits how many operations run at a time. The limit follows the rate of their successes."""

    def __init__(self, min_base: int, max_base: int) -> None:
        self._min_base = min_base
        self._max_base = max_base
        self._lock = threading.RLock()  # a signal handler may make a call
        self._running: OrderedDict[Slot, float] = OrderedDict()  # with the times of their grants
        self._waiting: OrderedDict[Slot, None] = OrderedDict()  # the oldest first
        self._empty_at = monotonic()  # when a request has last found _waiting empty
        self._base = max_base
        self._earned = 0.0  # slots beyond the base, at _earned_at
        self._earned_at = monotonic()
        self._latency = MIN_LATENCY  # of the latest success
        self._fastest = math.inf
        self._fastest_at = -math.inf

    def request(self, slot: Slot) -> None:
        """Grant the slot now or later, also if called again. The caller must release it in either case."""
        if sys.is_finalizing():  # the other threads have stopped, and keep their slots and the lock
            slot.granted.set()
            return

        with self._lock:
            if not self._waiting:
                self._empty_at = monotonic()
            if not slot.granted.is_set():
                self._waiting.setdefault(slot)
                self._grant()

    def release(self, slot: Slot, succeeded: bool | None) -> None:
        """End the operation, or withdraw the request. With None, the limit stays as it is."""
        if sys.is_finalizing():
            return

        with self._lock:
            self._waiting.pop(slot, None)
            granted_at = self._running.pop(slot, None)
            if granted_at is not None:
                if succeeded is not None:
                    self._record(slot, succeeded, max(monotonic() - granted_at, MIN_LATENCY))
                self._grant()

    def is_at_minimum(self) -> bool:
        """Report whether failures have reduced the base as far as they can."""
        return self._base == self._min_base

    def _record(self, slot: Slot, succeeded: bool, took: float) -> None:
        self._earned = self._earned_now()
        self._earned_at = monotonic()

        if succeeded:
            self._base = min(self._base + 1, self._max_base)
            if not slot.is_refused:
                self._note_latency(took)
            self._earned += self._horizon(slot) / took
            self._latency = took
        else:
            self._base = max(self._base // 2, self._min_base)
            self._earned = max(self._earned - 1, 0)

    def _horizon(self, slot: Slot) -> float:
        """Return at least twice the fastest latency, or the budget could not grow."""
        fastest = MIN_LATENCY if self._fastest == math.inf else self._fastest
        return max(min(GROWTH * fastest, slot.max_horizon), 2 * fastest)

    def _note_latency(self, took: float) -> None:
        if took <= self._fastest:
            self._fastest = took
            self._fastest_at = monotonic()
        elif monotonic() - self._fastest_at > FASTEST_MEMORY:
            self._fastest = max(self._fastest, min(took, LONG_PATH))

    def _earned_now(self) -> float:
        return self._earned * math.exp((self._earned_at - monotonic()) / self._latency)

    def _grant(self) -> None:
        self._expire()

        limit = min(self._base + int(self._earned_now()), MAX_SLOTS)
        while self._waiting and len(self._running) < limit:
            slot, _ = self._waiting.popitem(last=self._prefers_newest())
            self._running[slot] = monotonic()
            slot.granted.set()
            slot.wake()

    def _prefers_newest(self) -> bool:
        """Report whether the oldest operation has spent half of its time in a backlog that has lasted for all of it."""
        oldest = next(iter(self._waiting))
        left = oldest.deadline - monotonic()
        waited = monotonic() - oldest.requested_at
        return waited > left and monotonic() - self._empty_at > waited + left

    def _expire(self) -> None:
        """Count the overdue slots as failures. That also frees those whose release an exception has interrupted."""
        while self._running:
            slot, granted_at = next(iter(self._running.items()))
            if monotonic() < min(slot.deadline, granted_at + slot.max_hold):
                return
            self._running.pop(slot, None)
            self._record(slot, False, monotonic() - granted_at)


class Lane:
    """The budgets of one kind of call."""

    def __init__(self) -> None:
        self.calls = Budget(4, 8)
        self.hedges = Budget(1, 4)  # for calls with more than one open attempt
        self.hedge_lost_at = -math.inf
        self.obstacle: Exception | None = None  # why the latest attempt has failed, if that could happen to any call


class Lanes:
    """Keeps the kinds of call from starving each other."""

    def __init__(self) -> None:
        self.takes = Lane()
        self.long = Lane()
        self.writes = Lane()
        self.reads = Lane()
