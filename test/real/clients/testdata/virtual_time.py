"""Threads in virtual time. Only one runs at a time, and the clock moves when all of them wait."""

import heapq
import itertools
import queue
import threading
from collections import deque

_now = 0.0
_timers = []  # a heap of the time, a serial number and an action
_serials = itertools.count()
_paused = threading.Semaphore(0)  # the running thread waits or has ended


def monotonic():
    return _now


def after(delay, action):
    # Without the nanosecond, rounding could keep the clock just short of a deadline.
    heapq.heappush(_timers, (_now + delay + 1e-9, next(_serials), action))


def spawn(work, delay=0):
    def body():
        try:
            work()
        finally:
            _paused.release()

    def start():
        threading.Thread(target=body, daemon=True).start()
        _paused.acquire()

    after(delay, start)


def run():
    """Run all threads to their end, and reset the clock."""
    global _now
    while _timers:
        _now, _, action = heapq.heappop(_timers)
        action()
    _now = 0.0


def sleep(seconds):
    Event().wait(seconds)


class Event:
    """A threading.Event for one waiting thread."""

    def __init__(self):
        self._is_set = False
        self._waiter = None

    def set(self):
        self._is_set = True
        if waiter := self._waiter:
            after(0, lambda: self._resume(waiter))

    def wait(self, timeout):
        if not self._is_set:
            waiter = self._waiter = threading.Semaphore(0)
            after(timeout, lambda: self._resume(waiter))
            _paused.release()
            waiter.acquire()
        return self._is_set

    def _resume(self, waiter):
        if waiter is self._waiter:
            self._waiter = None
            waiter.release()
            _paused.acquire()


class Queue:
    """A queue.Queue for one reading thread."""

    def __init__(self):
        self._items = deque()
        self._arrived = Event()

    def put(self, item):
        self._items.append(item)
        self._arrived.set()

    def get(self, timeout):
        self._arrived = Event()
        if self._items or self._arrived.wait(timeout):
            return self._items.popleft()
        raise queue.Empty
