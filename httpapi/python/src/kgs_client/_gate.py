"""Holds back calls while no node answers. gate.go in the Go client explains the rules."""

import math
import sys
import threading
from collections import OrderedDict
from time import monotonic

# All times are in seconds.
MIN_CALLS = 16  # may always run
MAX_SILENCE = 0.5
RECENT_TIME = 1.0  # see end_silence
PROBE_INTERVAL = 0.1
GROW_EVERY = 8  # answers


class Turn:
    """The place of a call in a gate."""

    def __init__(self, deadline: float) -> None:
        self.entered_at = monotonic()
        self.deadline = deadline
        self.woken = threading.Event()  # it may start, or has become the newest waiting call
        self.has_overtaken = False  # it has started like a new call although others were waiting


class Gate:
    """Holds back new calls while no node answers, and then starts them at the pace of the answers."""

    def __init__(self, max_calls: int) -> None:
        self.obstacle: Exception | None = None  # why the latest attempt has failed, if that could happen to any call
        self._max_calls = max_calls
        self._lock = threading.RLock()  # a signal handler may make a call
        self._running: OrderedDict[Turn, None] = OrderedDict()
        self._waiting: OrderedDict[Turn, None] = OrderedDict()  # the oldest first
        self._answers = 0
        self._quiet_since = -math.inf  # the latest end_silence, or call that found fewer than MIN_CALLS running
        self._empty_at = -math.inf  # when a call has last found _waiting empty
        self._probed_at = -math.inf

    def enter(self, turn: Turn, latest_start: float) -> bool:
        """Wait until the call may start, and report whether that was in time. It must leave in either case."""
        if sys.is_finalizing():  # the other threads have stopped, and keep their turns and the lock
            return True

        with self._lock:
            self._expire()
            if len(self._running) < MIN_CALLS:
                self._quiet_since = monotonic()
            if not self._waiting:
                self._empty_at = monotonic()

            if len(self._running) < self._max_calls and monotonic() - self._quiet_since < MAX_SILENCE:
                turn.has_overtaken = bool(self._waiting)
                self._running[turn] = None
                return True
            self._waiting[turn] = None

        while (left := latest_start - monotonic()) > 0:
            with self._lock:
                self._probe()
                turn.woken = threading.Event()
                if turn not in self._waiting:
                    return True

                # Only the newest call probes, because each wake-up takes the interpreter from the running calls.
                # If a signal handler stops its thread, the others wait for an answer or a newer call, or fail unsent.
                pause = min(PROBE_INTERVAL, left) if turn is self._newest() else left
            turn.woken.wait(pause)

        # The turn may have come in time while this thread was waiting for the interpreter.
        with self._lock:
            return turn in self._running

    def leave(self, turn: Turn, is_answered: bool) -> None:
        """End the turn. Only the first call has an effect."""
        if sys.is_finalizing():
            return

        with self._lock:
            self._dequeue(turn)
            if turn not in self._running:
                return

            was_full = len(self._running) >= self._max_calls
            self._running.pop(turn, None)
            if is_answered:
                self.end_silence()

            # A call that has overtaken passes on no turn, or the running calls would grow with each new one.
            # At the limit it does, or a caller that calls again at once would keep its place for ever.
            if is_answered and (was_full or not turn.has_overtaken):
                self._answers += 1
                self._admit(2 if self._answers % GROW_EVERY == 0 else 1)
            else:
                self._admit(0)

    def end_silence(self) -> None:
        """Note an answer or a no_leader. After a silence, the calls that have only just come start like new ones."""
        if sys.is_finalizing():
            return

        with self._lock:
            was_silent = monotonic() - self._quiet_since >= MAX_SILENCE
            self._quiet_since = monotonic()

            while was_silent and (newest := self._newest()) and len(self._running) < self._max_calls:
                if monotonic() - newest.entered_at >= RECENT_TIME:
                    return
                newest.has_overtaken = True
                self._start(newest)

    def _probe(self) -> None:
        """Start the newest waiting call in each PROBE_INTERVAL. The older ones may be stuck like the running ones."""
        self._expire()
        is_due = monotonic() - self._probed_at >= PROBE_INTERVAL
        if is_due and (newest := self._newest()) and len(self._running) < self._max_calls:
            self._probed_at = monotonic()
            self._start(newest)

    def _admit(self, count: int) -> None:
        """Start so many waiting calls, or more if fewer than MIN_CALLS would run."""
        limit = min(max(len(self._running) + count, MIN_CALLS), self._max_calls)
        while (newest := self._newest()) and len(self._running) < limit:
            oldest = next(iter(self._waiting))
            self._start(newest if self._is_stale(oldest) else oldest)

    def _start(self, turn: Turn) -> None:
        self._dequeue(turn)
        self._running[turn] = None
        turn.woken.set()

    def _dequeue(self, turn: Turn) -> None:
        was_newest = turn is self._newest()
        self._waiting.pop(turn, None)
        if was_newest and (successor := self._newest()):
            successor.woken.set()

    def _newest(self) -> Turn | None:
        return next(reversed(self._waiting), None)

    def _is_stale(self, oldest: Turn) -> bool:
        """Report whether the oldest call has spent half of its time in a backlog that has lasted for all of it."""
        left = oldest.deadline - monotonic()
        waited = monotonic() - oldest.entered_at
        return waited > left and monotonic() - self._empty_at > waited + left

    def _expire(self) -> None:
        """End the overdue turns. An exception from a signal handler may have kept their calls from leaving."""
        while (oldest := next(iter(self._running), None)) and oldest.deadline <= monotonic():
            self.leave(oldest, is_answered=False)
