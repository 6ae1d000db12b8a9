from __future__ import annotations

import sys
import threading
from contextlib import suppress
from dataclasses import dataclass, field
from time import monotonic

from ._client import Client
from ._errors import KgsError, Problem, copy_of, verdict
from ._fork import PerProcess
from ._refill import Refill
from ._threads import in_background
from ._types import Keys

AHEAD = 2.0  # how long the keys of one request should last, in seconds
FIRST = 10  # the keys that a pool may hold although it has handed out fewer
RESERVE = 100  # the size of a slow pool's requests, once it has handed out enough keys


@dataclass
class _Stock:
    """The keys of one process.

    Most takes only pop a key from current, without the lock. So keys may leave a list only through list.pop, which is
    atomic. The other takes hold the lock, but never while they wait. A refill adds its keys without the lock, because
    a signal handler may interrupt a take and call close, which waits for that refill.
    """

    size: int  # the number of keys per request that suits the recent rate
    lock: threading.RLock
    current: Keys | None = None
    check_at: int = 0  # while current has more keys than this, a take has nothing to do but pop one
    opened: int = 0  # the keys that were handed out, plus those in current
    fetched: int = 0  # the number of keys that current began with
    began: float = 0.0  # when it did
    ready: list[Keys] = field(default_factory=list)  # more than one only if a forgotten request has delivered
    refill: Refill | None = None  # the latest one
    drained: bool = False  # close has collected the keys, so a refill must return its own


class Pool:
    """Fetches keys in advance: as many as were used in two seconds recently.

    A pool starts with 10 keys. Beyond those, it never holds more keys than it has handed out, unless min_size asks for
    more.

    Threads and event loops can share a pool. After a fork, the parent keeps its keys, and the child starts with none.
    But copies of one memory snapshot (Lambda SnapStart, Firecracker) share the keys of a pool, and repeat them. No pool
    can notice that, so create it after the snapshot is restored.

    A pool forgets a request that outlasts the client's timeout by a second. If its keys still arrive, the pool uses
    them, or returns them if it is closed.

    A pool refuses a redeemable key space with keyspace_redeemable, because the codes in it would be valid already.
    """

    def __init__(
        self, client: Client, *, keyspace: str | None = None, min_size: int | None = None, max_size: int | None = None
    ) -> None:
        """The sizes limit the keys per request. A crash loses up to 2 * max_size keys; its default is 10,000."""
        self._min_count = min_size or 0
        self._min = least = min(RESERVE, max_size or RESERVE) if min_size is None else min_size
        self._max = max(10_000, least) if max_size is None else max_size
        if not 1 <= self._min <= self._max <= 100_000:
            raise ValueError(f"pool of {self._min} to {self._max} keys: want 1 <= min_size <= max_size <= 100000")
        self._client = client
        self._keyspace = keyspace
        self._closed = False
        self._refusal: KgsError | None = None
        self._stock = PerProcess(lambda: _Stock(least, threading.RLock()))

    def __enter__(self) -> Pool:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def take(self) -> str:
        """Return a key that no one else has received or will receive. This only waits if the pool is empty.

        It only raises the error of a request that began after the call, so without a cluster it can wait for about
        twice the client's timeout.
        """
        return (self._pop_unchecked() or self.take_with_receipt())[0]

    def take_with_receipt(self) -> tuple[str, str]:
        """Like take, with the receipt that some key spaces require for a link."""
        if taken := self._pop_unchecked():
            return taken

        stock = self._own_stock()
        # The error of this request may say nothing about the cluster: a serverless platform may have frozen the
        # process until the request timed out.
        earlier = stock.refill

        while True:
            with stock.lock:
                if taken := self._pop(stock):
                    return taken
                refill = self._fetch(stock)

            error = refill.wait()
            if error and refill is not earlier:
                raise copy_of(error)

    async def take_async(self) -> str:
        """Like take, for asyncio. It returns at once if the pool has a key. A cancelled call uses up no key."""
        return (await self.take_with_receipt_async())[0]

    async def take_with_receipt_async(self) -> tuple[str, str]:
        """Like take_with_receipt, for asyncio."""
        if taken := self._pop_unchecked():
            return taken

        stock = self._own_stock()
        earlier = stock.refill  # see take_with_receipt

        while True:
            with stock.lock:
                if taken := self._pop(stock):
                    return taken
                refill = self._fetch(stock)

            error = await refill.wait_async()
            if error and refill is not earlier:
                raise copy_of(error)

    def close(self) -> int:
        """Return the remaining keys of this process, and report their number. Others are lost, never issued again."""
        stock = self._own_stock()
        with stock.lock:
            self._closed = True
        if stock.refill:
            stock.refill.wait()
        return self._drain(stock)

    def _own_stock(self) -> _Stock:
        stock = self._stock.get()
        if sys.is_finalizing():  # all other threads have stopped, perhaps in a refill or with the lock
            stock.lock = threading.RLock()
            stock.refill = None
        return stock

    def _drain(self, stock: _Stock) -> int:
        """Return all keys of the stock to the cluster, and report their number."""
        rest = []
        with stock.lock:
            stock.drained = True
            for taken in [stock.current, *stock.ready]:
                if taken and (keys := _pop_all(taken.keys)):
                    rest.append((taken.receipt, keys))

        returned = 0
        failure = None
        for receipt, keys in rest:
            try:
                returned += self._client.return_keys(receipt, keys)
            except KgsError as error:
                returned += error.returned
                failure = failure or error

        if failure:
            failure.returned = returned
            raise failure
        return returned

    def _pop_unchecked(self) -> tuple[str, str] | None:
        """Like _pop, but without the lock, and only if no request is due."""
        stock = self._stock.get()
        current = stock.current
        if self._closed or not current or len(current.keys) <= stock.check_at:
            return None

        try:
            return current.keys.pop(), current.receipt
        except IndexError:  # another thread was faster
            return None

    def _pop(self, stock: _Stock) -> tuple[str, str] | None:
        """Hand out a key with its receipt, if there is one. Start the next request once few remain."""
        if self._closed:
            raise ValueError("the pool of keys is closed")
        if self._refusal:
            raise copy_of(self._refusal)
        while stock.ready and not (stock.current and stock.current.keys):
            self._use_next(stock)

        current = stock.current
        if not current:
            return None
        try:
            key = current.keys.pop()
        except IndexError:
            return None

        self._fetch_if_due(stock, len(current.keys))
        return key, current.receipt

    def _fetch_if_due(self, stock: _Stock, left: int) -> None:
        """Start the next request if few keys are left, and set when a take must check that again."""
        due_at = self._next_count(stock) // 2
        if left > due_at:
            stock.check_at = (left + due_at) // 2 + 1  # halfway, because each take can raise due_at by one
            return

        stock.check_at = 0  # before the request starts, whose end resets it
        if not stock.ready:
            self._fetch(stock)

    def _next_count(self, stock: _Stock) -> int:
        """Return the number of keys for a request that starts now.

        Together with the current ones, they are no more than the pool has handed out. A busy pool thus grows by half
        with each request.
        """
        left = len(stock.current.keys) if stock.current else 0
        room = max(stock.opened - left, FIRST) - left
        return min(max(room, self._min_count), stock.size)

    def _use_next(self, stock: _Stock) -> None:
        """Switch to the fetched keys, and adapt the size of requests to how long the previous ones lasted."""
        now = monotonic()
        if stock.current:
            fit = int(stock.fetched * AHEAD / max(now - stock.began, 0.001))
            stock.size = min(max(fit, stock.size // 2, self._min), 4 * stock.size, self._max)

        stock.fetched = len(stock.ready[0].keys)
        stock.opened += stock.fetched
        stock.current = stock.ready[0]
        stock.began = now
        del stock.ready[0]  # last, so that an exception from a signal handler loses no keys

    def _fetch(self, stock: _Stock) -> Refill:
        """Return the request that brings the next keys, and start one if there is none."""
        latest = stock.refill
        if latest and (latest.running or stock.ready):  # it may have finished since the caller looked for keys
            return latest

        refill = Refill(self._client._cluster.timeout)
        count = self._next_count(stock)
        in_background(lambda: self._run(stock, refill, count))
        stock.refill = refill  # only now, because a signal handler may raise before the thread has started
        return refill

    def _run(self, stock: _Stock, refill: Refill, count: int) -> None:
        failure = None
        try:
            self._add_keys(stock, count)
        except Exception as error:
            failure = error

        refill.finish(failure)
        stock.check_at = sys.maxsize  # without new keys, the next take must start another request
        if stock.drained and not failure:
            with suppress(KgsError):  # no caller is left to hear of it
                self._drain(stock)

    def _add_keys(self, stock: _Stock, count: int) -> None:
        """Fetch count keys. If the key space has fewer, make the next request ask for half as many."""
        try:
            taken = self._client.take(count, keyspace=self._keyspace)
        except KgsError as error:
            if count == 1 or error.code != "keyspace_exhausted":
                raise
            stock.size = count // 2
            return

        if taken.take:
            self._refusal = self._refuse(taken)
            raise self._refusal
        stock.ready.append(taken)

    def _refuse(self, taken: Keys) -> KgsError:
        """Revoke the codes of the first request, and return the error for all takes."""
        detail = f"a pool cannot hold the codes of {taken.keyspace}: use Client.take"
        try:
            self._client.revoke_take(taken.take, keyspace=taken.keyspace)
        except KgsError as error:
            detail += f"; revoke the take {taken.take}, which the pool could not: {error}"
        problem = Problem(409, {"code": "keyspace_redeemable", "detail": detail}, {})
        return verdict(False, str(problem), problem, None)


def _pop_all(keys: list[str]) -> list[str]:
    """Empty a list from which takes may still pop, and return the keys that they did not get."""
    popped = []
    with suppress(IndexError):
        while True:
            popped.append(keys.pop())
    return popped[::-1]
