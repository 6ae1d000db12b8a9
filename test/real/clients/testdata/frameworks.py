"""Checks the client under frameworks that raise exceptions at any moment, stall threads or replace sockets."""

import asyncio
import itertools
import queue
import socket
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from types import FrameType
from typing import Any
from unittest import mock

from kgs_client import Client, Keys, Pool, UnknownOutcomeError

PATIENCE = 120
token, *addresses = sys.argv[1:]


class Holding(Client):
    """Its takes can be held back. Pools soon give up on those, and never on the others."""

    def __init__(self) -> None:
        super().__init__(addresses, token=token, timeout=PATIENCE)
        self.real = Client(addresses, token=token, timeout=PATIENCE)
        self.taken: list[str] = []
        self.returned: list[int] = []
        self.gate: threading.Event | None = None
        self.held: queue.Queue[threading.Thread] = queue.Queue()

    def hold(self, start: Callable[[], object]) -> Callable[[], None]:
        """Hold back the take that start begins. Return a function that lets it go on, and waits for its thread."""
        gate = self.gate = threading.Event()
        self._cluster.timeout = 0.001
        start()
        thread = self.held.get(timeout=PATIENCE)
        self._cluster.timeout = PATIENCE

        def release() -> None:
            gate.set()
            thread.join()

        return release

    def take(self, *args: Any, **options: Any) -> Keys:
        if gate := self.gate:
            self.gate = None
            self.held.put(threading.current_thread())
            gate.wait()
        taken = self.real.take(*args, **options)
        self.taken += taken.keys
        return taken

    def return_keys(self, *args: Any, **options: Any) -> int:
        count = self.real.return_keys(*args, **options)
        self.returned.append(count)
        return count


def times_out(take: Callable[[], str]) -> None:
    with suppress(UnknownOutcomeError):
        raise AssertionError(f"got the key {take()}")


def a_take_outlives_a_stalled_request_and_late_keys_are_used() -> None:
    kgs = Holding()
    pool = Pool(kgs, min_size=8, max_size=8)
    keys = [pool.take() for _ in range(3)]
    release = kgs.hold(lambda: keys.append(pool.take()))
    keys += [pool.take() for _ in range(8)]  # the last one starts another request

    release()
    keys += [pool.take() for _ in range(13)]
    returned = pool.close()
    assert len(set(keys)) == 25, keys
    assert returned == len(kgs.taken) - 25, (returned, kgs.taken)


def a_take_reports_that_its_own_request_is_overdue() -> None:
    kgs = Holding()
    pool = Pool(kgs)
    kgs.hold(lambda: times_out(pool.take))
    release = kgs.hold(lambda: times_out(lambda: asyncio.run(pool.take_async())))

    pool.take()
    release()  # the event loop that waited for it is closed
    assert pool.close() == 19


def keys_that_arrive_after_close_are_returned() -> None:
    kgs = Holding()
    pool = Pool(kgs, min_size=4, max_size=4)
    pool.take()
    release = kgs.hold(pool.take)
    assert pool.close() == 2

    release()
    assert kgs.returned == [2, 4], kgs.returned


class Counting(Client):
    """It makes up its keys, so that a test can run hundreds of pools."""

    def __init__(self) -> None:
        super().__init__(addresses, timeout=PATIENCE)
        self.numbers = itertools.count()
        self.returned: list[str] = []

    def take(self, count: int = 1, **_: Any) -> Keys:
        return Keys(keyspace="default", keys=[str(next(self.numbers)) for _ in range(count)], receipt="r")

    def return_keys(self, receipt: str, keys: Any, **_: Any) -> int:
        self.returned += keys
        return len(keys)


class TimeLimit(Exception):
    pass


def interrupt(step: int, handler: Callable[[], object], work: Callable[[], object]) -> bool:
    """Run handler where Python could run a signal handler during work. Report whether work has that many steps."""
    steps = itertools.count()

    def count(frame: FrameType, event: str, _: object) -> None:
        if event in ("call", "c_return") and next(steps) == step:
            handler()

    with suppress(TimeLimit, ValueError):
        try:
            sys.setprofile(count)
            work()
        finally:
            sys.setprofile(None)
    return next(steps) > step


def in_another_thread(work: Callable[[], object]) -> None:
    results: queue.Queue[object] = queue.Queue()
    threading.Thread(target=lambda: results.put(work()), daemon=True).start()
    results.get(timeout=PATIENCE)


def a_signal_at(step: int, closes: bool) -> bool:
    """Interrupt some takes with a handler that raises or closes the pool. No key may come twice, and nothing hang."""
    kgs = Counting()
    pool = Pool(kgs, min_size=4, max_size=4)
    keys: list[str] = []

    def take() -> None:
        for _ in range(5):
            keys.append(pool.take())

    def time_limit() -> None:
        raise TimeLimit

    was_interrupted = interrupt(step, pool.close if closes else time_limit, take)
    if not closes:
        in_another_thread(take)
    in_another_thread(pool.close)

    keys += kgs.returned
    assert len(keys) == len(set(keys)), (step, keys)
    return was_interrupted


def a_pool_survives_a_signal_at_any_moment() -> None:
    for closes in False, True:
        step = 0
        while a_signal_at(step, closes):
            step += 1
        assert step > 50, step


def a_take_during_close_gets_no_returned_key(step: int) -> bool:
    """Let a take that has passed its checks pop its key at one moment of close."""
    kgs = Counting()
    pool = Pool(kgs, min_size=20, max_size=20)
    keys = [pool.take()]
    current = pool._stock.get().current
    assert current

    def pop() -> None:
        with suppress(IndexError):
            keys.append(current.keys.pop())

    was_interrupted = interrupt(step, pop, pool.close)
    assert sorted(map(int, keys + kgs.returned)) == list(range(20)), (step, keys, kgs.returned)
    return was_interrupted


def takes_and_close_share_no_key() -> None:
    step = 0
    while a_take_during_close_gets_no_returned_key(step):
        step += 1
    assert step > 10, step


def few_takes_check_whether_a_request_is_due() -> None:
    pool = Pool(Counting())
    with mock.patch.object(pool, "_pop", wraps=pool._pop) as checks:
        keys = {pool.take() for _ in range(20_000)}
    assert len(keys) == 20_000
    assert checks.call_count < 2000, checks.call_count


def a_failed_request_is_repeated_before_the_pool_is_empty() -> None:
    kgs = Counting()
    pool = Pool(kgs, min_size=20, max_size=20)
    earlier_threads = set(threading.enumerate())
    pool.take()

    with mock.patch.object(kgs, "take", side_effect=OSError) as requests:
        for taken in range(2, 15):
            pool.take()
            for thread in set(threading.enumerate()) - earlier_threads:
                thread.join(PATIENCE)
            assert requests.call_count == max(0, taken - 9), (taken, requests.call_count)


class Wrapper:
    """Like the sockets of eventlet, it is no subclass of the real socket, and only its instances have the methods."""

    def __init__(self, *args: Any, real: Any = socket.socket) -> None:
        self.real = real(*args)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.real, name)


def failover_works_with_wrapped_sockets() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent, mock.patch("socket.socket", Wrapper):
        kgs = Client([f"127.0.0.1:{silent.getsockname()[1]}", *addresses], token=token, timeout=PATIENCE)
        assert len(kgs.take().keys) == 1


def addresses_are_trimmed() -> None:
    plain = addresses[0].removeprefix("http://")
    for address in f" {plain}", f"{plain}\r\n", f"\t{addresses[0]}/ ":
        Client(address, token=token, timeout=PATIENCE).take()

    for address in " ", f"my {plain}", f"localhost,{plain}":
        with suppress(ValueError):
            Client(address)
            raise AssertionError(f"{address!r} was accepted")


a_take_outlives_a_stalled_request_and_late_keys_are_used()
a_take_reports_that_its_own_request_is_overdue()
keys_that_arrive_after_close_are_returned()
a_pool_survives_a_signal_at_any_moment()
takes_and_close_share_no_key()
few_takes_check_whether_a_request_is_due()
a_failed_request_is_repeated_before_the_pool_is_empty()
failover_works_with_wrapped_sockets()
addresses_are_trimmed()
