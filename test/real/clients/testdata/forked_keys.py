"""Checks that forked workers make different idempotency keys, with the same seed and a stopped clock."""

import os
import random

from kgs_client import _call

_call.time_ns = lambda: 1_645_557_742_000_000_000
_call.new_key()  # in case the client keeps random bytes for later keys

reader, writer = os.pipe()
for _ in range(4):
    if os.fork() == 0:
        random.seed(1)
        os.write(writer, " ".join(_call.new_key() for _ in range(10)).encode() + b" ")
        os._exit(0)
os.close(writer)

with os.fdopen(reader) as output:
    keys = output.read().split()
assert len(set(keys)) == 40, f"got {keys}, want 40 different keys"
assert all(key.startswith("017f22e2-79b0-7") for key in keys), f"got {keys}, want the time first"
