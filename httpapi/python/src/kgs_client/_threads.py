import sys
import threading
from collections.abc import Callable
from contextlib import suppress


def in_background(work: Callable[[], None]) -> None:
    """Run work in a new thread, or in this one if the interpreter is exiting."""
    if not sys.is_finalizing():  # before Python 3.12, start would wait forever
        with suppress(RuntimeError):  # for example in a function of atexit
            _start(threading.Thread(target=work, name="kgs", daemon=True))
            return
    work()


def _start(thread: threading.Thread) -> None:
    try:
        thread.start()
    except KeyError as error:
        # A signal handler has raised when the thread was already running. Then the cleanup in start fails, and
        # its KeyError hides the handler's exception.
        raise error.__context__ or error from None
