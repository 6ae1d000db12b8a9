import os
from collections.abc import Callable
from typing import Generic, TypeVar

T = TypeVar("T")

_forks = 0


def _count_fork() -> None:
    global _forks
    _forks += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_count_fork)


def this_process() -> tuple[int, int]:
    """Return a value that changes with each fork.

    The process id detects forks by C code, which runs no hooks. The hook detects a child that has the id of an
    ancestor.
    """
    return os.getpid(), _forks


class PerProcess(Generic[T]):
    """A value that each process creates for itself, so that a child never uses its parent's keys, sockets or locks."""

    def __init__(self, create: Callable[[], T]) -> None:
        self._create = create
        self._values: dict[tuple[int, int], T] = {}

    def get(self) -> T:
        process = this_process()
        try:
            return self._values[process]
        except KeyError:  # setdefault is atomic; a lock could have been held during the fork
            return self._values.setdefault(process, self._create())
