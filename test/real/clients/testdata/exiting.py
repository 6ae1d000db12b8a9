"""Leaves pools for the exiting interpreter to close, and prints how many keys each returns."""

import os
import socket
import sys
import threading
from collections.abc import Iterator
from typing import Any

from kgs_client import Client, Keys, Pool


class Stalling(Client):
    """Its second take is still in flight at the exit."""

    used = False

    def take(self, *args: Any, **options: Any) -> Keys:
        if self.used and not sys.is_finalizing():
            threading.Event().wait()
        self.used = True
        return super().take(*args, **options)


def new_pool(kind: type[Client], *first: str) -> Pool:
    return Pool(kind([*first, *sys.argv[2:]], token=sys.argv[1], timeout=120), min_size=8, max_size=8)


def numbers(pool: Pool) -> Iterator[str]:
    try:
        while True:
            yield pool.take()
    finally:
        os.write(1, f"generator:{pool.close()}\n".encode())


class Owner:
    def __init__(self, pool: Pool, takes: int) -> None:
        self.pool = pool
        for _ in range(takes):
            pool.take()

    def __del__(self) -> None:
        self.pool.take()
        os.write(1, f"del:{self.pool.close()}\n".encode())


silent = socket.create_server(("127.0.0.1", 0))
unused = Owner(new_pool(Client, f"127.0.0.1:{silent.getsockname()[1]}"), 0)
silent.detach()  # it stays open until the process exits
generator = numbers(new_pool(Client))
next(generator)
# The stalled thread keeps the globals of this module alive, so another module holds what must be finalized.
holder = sys.modules["holder"] = type(sys)("holder")
vars(holder).update(generator=generator, unused=unused, fetching=Owner(new_pool(Stalling), 8))
del generator, unused, holder
