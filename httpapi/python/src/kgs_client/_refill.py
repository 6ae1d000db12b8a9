import threading
from collections.abc import Callable
from contextlib import suppress
from time import monotonic

from ._errors import verdict

SLACK = 1.0  # seconds beyond the client's timeout, so that a call that times out can report its own error


class Refill:
    """A pool's request for keys, which runs in the background. A waiting caller gives up at its deadline.

    It uses neither a Condition nor a Future. Those lock in Python code, so an exception from a signal handler can
    leave them locked for ever.
    """

    def __init__(self, timeout: float) -> None:
        self.running = True  # it has neither finished nor been forgotten
        self._deadline = monotonic() + timeout + SLACK
        self._error: Exception | None = verdict(True, "the pool's request for keys timed out", None, None)
        self._waiters: list[Callable[[], None]] = []

    def finish(self, error: Exception | None) -> None:
        self._error = error
        self.running = False
        for wake in self._waiters:
            wake()

    def wait(self) -> Exception | None:
        """Return the error of the request once it has finished. At the deadline, forget it and return a timeout."""
        finished = threading.Lock()
        finished.acquire()
        self._waiters.append(finished.release)
        if self.running:
            finished.acquire(timeout=self._time_left())

        self.running = False
        return self._error

    async def wait_async(self) -> Exception | None:
        """Like wait, for asyncio."""
        import asyncio  # at the top, it would slow down the start of every script

        loop = asyncio.get_running_loop()
        finished = loop.create_future()

        def wake() -> None:
            with suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(finished.set_result, None)

        self._waiters.append(wake)
        if self.running:
            await asyncio.wait([finished], timeout=self._time_left())

        self.running = False
        return self._error

    def _time_left(self) -> float:
        return min(max(self._deadline - monotonic(), 0), threading.TIMEOUT_MAX)
