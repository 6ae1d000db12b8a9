"""Checks that the awaitable takes of a pool never block an event loop."""

import asyncio
import sys
import threading
import traceback
from typing import Any

from kgs_client import Client, FailedError, Keys, Pool


class Gated(Client):
    """Its takes wait until the event loop opens the gate. The first ones can go to a key space that does not exist."""

    def __init__(self, failures: int = 0) -> None:
        super().__init__(sys.argv[2:], token=sys.argv[1], timeout=120)
        self.gate = threading.Event()
        self.failures = failures

    def take(self, count: int = 1, **options: Any) -> Keys:
        assert self.gate.wait(120), "the event loop is blocked"
        self.failures -= 1
        return super().take(count, keyspace="none" if self.failures >= 0 else None)


async def waiting_take(pool: Pool) -> asyncio.Task[str]:
    task = asyncio.create_task(pool.take_async())
    await asyncio.sleep(0)
    assert not task.done()
    return task


async def a_key_in_the_pool_comes_at_once() -> None:
    kgs = Gated()
    kgs.gate.set()
    pool = Pool(kgs)
    key, receipt = await pool.take_with_receipt_async()
    assert kgs.return_keys(receipt, [key]) == 1

    try:
        pool.take_async().send(None)
    except StopIteration as done:
        assert done.value != key
    else:
        raise AssertionError("the take has yielded to the event loop")


async def a_cancelled_take_harms_nobody() -> None:
    kgs = Gated()
    pool = Pool(kgs)
    cancelled = await waiting_take(pool)
    other = await waiting_take(pool)
    cancelled.cancel()
    await asyncio.wait([cancelled])

    kgs.gate.set()
    await other
    assert await asyncio.to_thread(pool.close) == 9


async def only_the_first_take_gets_the_error_of_its_request() -> None:
    kgs = Gated(failures=1)
    pool = Pool(kgs)
    first = await waiting_take(pool)
    later = await waiting_take(pool)

    kgs.gate.set()
    error, key = await asyncio.gather(first, later, return_exceptions=True)
    assert isinstance(error, FailedError) and error.code == "keyspace_not_found", error
    assert isinstance(key, str), key


async def each_waiter_gets_its_own_error() -> None:
    kgs = Gated(failures=1000)
    pool = Pool(kgs)
    tasks = [await waiting_take(pool) for _ in range(20)]
    threads = [asyncio.to_thread(pool.take) for _ in range(20)]

    kgs.gate.set()
    errors = await asyncio.gather(*tasks, *threads, return_exceptions=True)
    assert len(set(map(id, errors))) == 40
    for error in errors:
        assert isinstance(error, FailedError) and error.code == "keyspace_not_found" and error.__cause__, error
        functions = [frame.name for frame in traceback.extract_tb(error.__traceback__)]
        assert sum(name.startswith("take_with_receipt") for name in functions) == 1, functions


async def tasks_and_threads_share_a_pool() -> None:
    kgs = Gated()
    kgs.gate.set()
    pool = Pool(kgs)
    tasks = [pool.take_async() for _ in range(200)]
    threads = [asyncio.to_thread(pool.take) for _ in range(100)]
    assert len(set(await asyncio.gather(*tasks, *threads))) == 300


asyncio.run(a_key_in_the_pool_comes_at_once())
asyncio.run(a_cancelled_take_harms_nobody())
asyncio.run(only_the_first_take_gets_the_error_of_its_request())
asyncio.run(each_waiter_gets_its_own_error())
asyncio.run(tasks_and_threads_share_a_pool())
