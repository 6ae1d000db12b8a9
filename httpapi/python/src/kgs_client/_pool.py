from __future__ import annotations

import sys
import threading
from concurrent.futures import Future
from dataclasses import dataclass, field
from time import monotonic

from ._call import in_background
from ._client import Client
from ._errors import KgsError, Problem, copy_of, verdict
from ._fork import PerProcess
from ._types import Keys

AHEAD = 2.0  # how long the keys of one request should last, in seconds
FIRST = 10  # the keys that a pool may hold although it has handed out fewer
RESERVE = 100  # the size of a slow pool's requests, once it has handed out enough keys


@dataclass
class _Stock:
    """The keys of one process."""

    size: int  # the number of keys per request that suits the recent rate
    changed: threading.Condition = field(default_factory=threading.Condition)  # guards all fields
    handed_out: int = 0
    current: Keys | None = None
    fetched: int = 0  # the number of keys that current began with
    began: float = 0.0  # when it did
    next: Keys | None = None
    fetching: Future[Exception | None] | None = None  # the running request; its result is its error


class Pool:
    """Fetches keys in advance: as many as were used in two seconds recently.

    A pool starts with 10 keys. Beyond those, it never holds more keys than it has handed out, unless min_size asks for
    more.

    Threads and event loops can share a pool. After a fork, the parent keeps its keys, and the child starts with none.
    But copies of one memory snapshot (Lambda SnapStart, Firecracker) share the keys of a pool, and repeat them. No pool
    can notice that, so create it after the snapshot is restored.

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
        self._stock = PerProcess(lambda: _Stock(least))

    def __enter__(self) -> Pool:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def take(self) -> str:
        """Return a key that no one else has received or will receive. This only waits if the pool is empty.

        It only raises the error of a request that began after the call, so without a cluster it can wait for twice the
        client's timeout.
        """
        return self.take_with_receipt()[0]

    def take_with_receipt(self) -> tuple[str, str]:
        """Like take, with the receipt that some key spaces require for a link."""
        stock = self._own_stock()
        with stock.changed:
            # The error of this request may say nothing about the cluster: a serverless platform may have frozen the
            # process until the request timed out.
            earlier = stock.fetching

            while not (taken := self._pop(stock)):
                request = self._fetch(stock)
                stock.changed.wait_for(request.done)  # the client's timeout limits the wait
                error = request.result()
                if error and request is not earlier:
                    raise copy_of(error)
            return taken

    async def take_async(self) -> str:
        """Like take, for asyncio. It returns at once if the pool has a key. A cancelled call uses up no key."""
        return (await self.take_with_receipt_async())[0]

    async def take_with_receipt_async(self) -> tuple[str, str]:
        """Like take_with_receipt, for asyncio."""
        import asyncio  # at the top, it would slow down the start of every script

        stock = self._own_stock()
        earlier = stock.fetching  # see take_with_receipt

        while True:
            with stock.changed:  # nobody holds it during a request
                if taken := self._pop(stock):
                    return taken
                request = self._fetch(stock)

            error = await asyncio.wrap_future(request)
            if error and request is not earlier:
                raise copy_of(error)

    def close(self) -> int:
        """Return the remaining keys of this process, and report their number. Others are lost, never issued again."""
        stock = self._own_stock()
        with stock.changed:
            self._closed = True
            # The garbage collector can call close in the very thread that fetches, so the wait needs its own limit.
            stock.changed.wait_for(lambda: not stock.fetching, self._client._cluster.timeout)
            rest = [taken for taken in (stock.current, stock.next) if taken and taken.keys]
            stock.current = stock.next = None
        returned, failure = 0, None
        for taken in rest:
            try:
                returned += self._client.return_keys(taken.receipt, taken.keys)
            except KgsError as error:
                returned, failure = returned + error.returned, failure or error
        if failure:
            failure.returned = returned
            raise failure
        return returned

    def _own_stock(self) -> _Stock:
        stock = self._stock.get()
        if sys.is_finalizing():  # all other threads have stopped, perhaps in a fetch or with the lock
            stock.changed, stock.fetching = threading.Condition(), None
        return stock

    def _pop(self, stock: _Stock) -> tuple[str, str] | None:
        """Hand out a key with its receipt, if there is one. Start the next request once few remain."""
        if self._closed:
            raise ValueError("the pool of keys is closed")
        if stock.next and not (stock.current and stock.current.keys):
            self._use_next(stock, stock.next)

        current = stock.current
        if not (current and current.keys):
            return None
        key = current.keys.pop()
        stock.handed_out += 1

        if not stock.next and len(current.keys) <= self._next_count(stock) // 2:
            self._fetch(stock)
        return key, current.receipt

    def _next_count(self, stock: _Stock) -> int:
        """Return the number of keys for a request that starts now.

        Together with the current ones, they are no more than the pool has handed out. A busy pool thus grows by half
        with each request.
        """
        room = max(stock.handed_out, FIRST) - (len(stock.current.keys) if stock.current else 0)
        return min(max(room, self._min_count), stock.size)

    def _use_next(self, stock: _Stock, taken: Keys) -> None:
        """Switch to the fetched keys, and adapt the size of requests to how long the previous ones lasted."""
        now = monotonic()
        if stock.current:
            fit = int(stock.fetched * AHEAD / max(now - stock.began, 0.001))
            stock.size = min(max(fit, stock.size // 2, self._min), 4 * stock.size, self._max)

        stock.current = taken
        stock.fetched = len(taken.keys)
        stock.began = now
        stock.next = None

    def _fetch(self, stock: _Stock) -> Future[Exception | None]:
        """Return the running request, and start one if there is none."""
        if stock.fetching:
            return stock.fetching

        request: Future[Exception | None] = Future()
        request.set_running_or_notify_cancel()  # so a cancelled task does not cancel it for the other callers
        stock.fetching = request
        count = self._next_count(stock)
        in_background(lambda: self._refill(stock, request, count))
        return request

    def _refill(self, stock: _Stock, request: Future[Exception | None], count: int) -> None:
        asked = count
        taken = None
        failure: Exception | None = self._refusal
        while not taken and not failure:
            try:
                taken = self._client.take(asked, keyspace=self._keyspace)
            except Exception as error:
                # A key space refuses a request for more keys than it has left.
                if asked > 1 and isinstance(error, KgsError) and error.code == "keyspace_exhausted":
                    asked //= 2
                else:
                    failure = error
        if taken and taken.take:
            failure = self._refusal = self._refuse(taken)
            taken = None

        with stock.changed:
            if asked < count:
                stock.size = asked
            stock.next = taken
            stock.fetching = None
            request.set_result(failure)
            stock.changed.notify_all()

    def _refuse(self, taken: Keys) -> KgsError:
        """Revoke the codes of the first request, and return the error for all takes."""
        detail = f"a pool cannot hold the codes of {taken.keyspace}: use Client.take"
        try:
            self._client.revoke_take(taken.take, keyspace=taken.keyspace)
        except KgsError as error:
            detail += f"; revoke the take {taken.take}, which the pool could not: {error}"
        problem = Problem(409, {"code": "keyspace_redeemable", "detail": detail}, {})
        return verdict(False, str(problem), problem, None)
