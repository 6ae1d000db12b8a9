from __future__ import annotations

import sys
import threading
from dataclasses import dataclass, field
from time import monotonic

from ._call import in_background
from ._client import Client
from ._errors import KgsError, Problem, verdict
from ._fork import PerProcess
from ._types import Keys

AHEAD = 2.0  # how long the keys of one request should last, in seconds


@dataclass
class _Stock:
    """The keys of one process."""

    size: int  # of the next request
    changed: threading.Condition = field(default_factory=threading.Condition)  # guards all fields
    current: Keys | None = None
    next: Keys | None = None
    began: float = 0.0
    fetching: bool = False
    fetches: int = 0  # that have ended
    error: Exception | None = None  # of the last one


class Pool:
    """Fetches keys in advance: as many as were used in two seconds recently.

    Threads can share a pool. After a fork, the parent keeps its keys, and the child starts with none.

    A pool refuses a redeemable key space with keyspace_redeemable, because the codes in it would be valid already.
    """

    def __init__(
        self, client: Client, *, keyspace: str | None = None, min_size: int | None = None, max_size: int | None = None
    ) -> None:
        """Each request is for 100 to 10,000 keys by default. A crash of the program loses up to 2 * max_size keys."""
        self._min = least = min(100, max_size or 100) if min_size is None else min_size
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
        """Return a key that no one else has received or will receive. This only waits if the pool is empty."""
        return self.take_with_receipt()[0]

    def take_with_receipt(self) -> tuple[str, str]:
        """Like take, with the receipt that some key spaces require for a link."""
        stock = self._own_stock()
        with stock.changed:
            waited = False
            while not self._closed:
                if stock.current and stock.current.keys:
                    key = stock.current.keys.pop()
                    if not stock.next and len(stock.current.keys) <= stock.size // 2:
                        self._fetch(stock)
                    return key, stock.current.receipt
                if stock.next:
                    self._use_next(stock)
                elif waited and stock.error:
                    raise stock.error
                else:
                    waited, before = True, stock.fetches
                    self._fetch(stock)
                    while stock.fetches == before:  # the client's timeout limits the wait
                        stock.changed.wait()
        raise ValueError("the pool of keys is closed")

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
            stock.changed, stock.fetching = threading.Condition(), False
        return stock

    def _use_next(self, stock: _Stock) -> None:
        """Switch to the fetched keys, and adapt the size of the next request to how long the previous ones lasted."""
        now = monotonic()
        if stock.current:
            fit = int(stock.size * AHEAD / max(now - stock.began, 0.001))
            stock.size = min(max(fit, stock.size // 2, self._min), 4 * stock.size, self._max)
        stock.current, stock.next, stock.began = stock.next, None, now

    def _fetch(self, stock: _Stock) -> None:
        if not stock.fetching:
            stock.fetching, size = True, stock.size
            in_background(lambda: self._refill(stock, size))

    def _refill(self, stock: _Stock, size: int) -> None:
        taken = None
        failure: Exception | None = self._refusal
        while not taken and not failure:
            try:
                taken = self._client.take(size, keyspace=self._keyspace)
            except Exception as error:
                # A key space refuses a request for more keys than it has left.
                if size > 1 and isinstance(error, KgsError) and error.code == "keyspace_exhausted":
                    size //= 2
                else:
                    failure = error
        if taken and taken.take:
            failure = self._refusal = self._refuse(taken)
            taken = None
        with stock.changed:
            stock.size, stock.next, stock.error = size, taken, failure
            stock.fetching, stock.fetches = False, stock.fetches + 1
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
