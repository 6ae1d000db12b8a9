"""Checks the rules for waiting calls and hedges in virtual time, with the same steps as the Go client's test."""

import math
from unittest import mock

from kgs_client import Client, _gate, _hedge

now = 0.0
_gate.monotonic = _hedge.monotonic = lambda: now


def enter(gate, count, timeout=math.inf):
    turns = [_gate.Turn(now + timeout) for _ in range(count)]
    for turn in turns:
        gate.enter(turn, latest_start=now)  # returns at once, but keeps the place
    return turns


def sleep(gate, seconds):
    """Pass the time as the waiting calls would."""
    global now
    for _ in range(round(seconds / 0.1)):
        now += 0.1001
        gate._probe()


def want_waiting(gate, when, want):
    assert len(gate._waiting) == want, f"{when}: {len(gate._waiting)} calls wait, want {want}"


gate = _gate.Gate(1024)
enter(gate, 15)
sleep(gate, 60)
first = enter(gate, 100)
want_waiting(gate, "in a burst beside a few slow calls", 0)

sleep(gate, 0.5)
held = enter(gate, 50)
sleep(gate, 1.1)
want_waiting(gate, "after a silence and eleven probes", 39)
assert held[-1] in gate._running, "a probe must start the newest call"

enter(gate, 20)
gate.leave(first[8], is_answered=False)
want_waiting(gate, "after a failure", 59)

for answered in first[:8]:
    gate.leave(answered, is_answered=True)
want_waiting(gate, "after eight answers, of which the first starts the recent calls", 30)
assert held[0] in gate._running, "an answer must start the oldest call"

for overtaking in enter(gate, 10):
    gate.leave(overtaking, is_answered=True)
want_waiting(gate, "after new calls and their answers", 30)

sleep(gate, 60)
want_waiting(gate, "in the end", 0)

# At the limit, every answer starts a waiting call, or workers that call again at once would keep their places.
gate = _gate.Gate(20)
first = enter(gate, 30)
gate.leave(first[0], is_answered=False)
gate.leave(enter(gate, 1)[0], is_answered=True)
want_waiting(gate, "after an answer at the limit", 9)

# Calls that never leave lose their turns at their deadline.
gate = _gate.Gate(4)
enter(gate, 4, timeout=15)
enter(gate, 4)
sleep(gate, 14)
want_waiting(gate, "at the limit", 4)
sleep(gate, 2)
want_waiting(gate, "after the deadline of the running calls", 0)

# A call that gets its turn in time starts, even if its thread wakes up late.
gate = _gate.Gate(1)
first = enter(gate, 1)


def wake_up_late(event, timeout):
    gate.leave(first[0], is_answered=True)
    sleep(gate, 2)


with mock.patch("threading.Event.wait", wake_up_late):
    assert gate.enter(_gate.Turn(math.inf), latest_start=now + 1), "a call with a turn must start"
    assert not gate.enter(_gate.Turn(math.inf), latest_start=now + 1), "a call without a turn must not start"

hedges = _hedge.HedgeThrottle()
assert [hedges.allow(15), hedges.allow(15)] == [True, False]
hedges.lifted_at = now
assert [hedges.allow(15), hedges.allow(15)] == [True, True]
now += 1.1
assert [hedges.allow(15), hedges.allow(15)] == [True, False]

# Calls with a short timeout hedge freely, but only in the first second of a series.
for pause, is_free in (0, True), (0.6, True), (0.6, False), (0.6, False), (1.1, True):
    now += pause
    assert [hedges.allow(2), hedges.allow(2)] == [True, is_free]

for wrong in 0, -1, 1.5, "64":
    try:
        Client("localhost:8080", max_calls=wrong)
    except ValueError:
        continue
    raise AssertionError(f"max_calls={wrong!r} was accepted")
