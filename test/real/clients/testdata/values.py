"""Checks the types that programs pass for times, durations and ids, and the objects that they get."""

import io
import sys
from collections.abc import Callable
from datetime import date, datetime, timedelta, timezone
from unittest import mock
from uuid import uuid4

from kgs_client import Client, KgsError, Link
from kgs_client._types import decode_link

token, *addresses = sys.argv[1:]
kgs = Client(addresses, token=token, timeout=timedelta(minutes=2))
keyspace = "vouchers"
day, midnight = date(2099, 1, 31), datetime(2099, 1, 31, tzinfo=timezone.utc)


def equal(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


def refused(call: Callable[[], object], want: str) -> None:
    try:
        got = call()
    except (KgsError, TypeError, ValueError) as error:
        got = error
    assert isinstance(got, Exception) and want in str(got), f"got {got!r}, want an error with {want!r}"


label, once, ttl = uuid4(), uuid4(), timedelta(days=90, milliseconds=5)
taken = kgs.take(2, keyspace=keyspace, label=label, ttl=ttl, idempotency_key=once)
equal(kgs.take(2, keyspace=keyspace, label=str(label), ttl=ttl, idempotency_key=str(once)), taken)
[take] = kgs.takes(keyspace=keyspace, label=label)
equal(taken.expires_at, take.created_at + ttl)
refused(lambda: kgs.take(keyspace=keyspace, expires_at=day), "2099-02-01T00:00:00Z to include")
equal(kgs.take(keyspace=keyspace, expires_at=midnight).expires_at, midnight)
refused(lambda: kgs.take(keyspace=keyspace, expires_at=datetime(2099, 1, 31)), "time zone")

for code, order in zip(taken.keys, [uuid4(), 1001], strict=True):
    equal(kgs.redeem(code, order, keyspace=keyspace, idempotency_key=uuid4()).reference, str(order))
    equal(kgs.undo(code, order, keyspace=keyspace).undone, True)
refused(lambda: kgs.redeem(taken.keys[0], None, keyspace=keyspace), "reference")

alias, url = uuid4(), "https://example.org/values"
equal(kgs.create_link(url, alias=alias, tags=[alias], expires_at=day).expires_at, midnight)
changed = kgs.update_link(alias, ttl=ttl, idempotency_key=uuid4())
equal(kgs.get_link(alias).expires_at, changed.updated_at + ttl)
equal([link.key for link in kgs.links(tag=alias, created_before=day)], [str(alias)])
kgs.delete_link(alias)
[link] = kgs.create_links([{"url": url, "not_before": day, "idempotency_key": uuid4()}], idempotency_key=uuid4())
equal(link.not_before, midnight)

# All of these name the same two keys.
for keys in (["71000001", "71000002"], range(71000001, 71000003), io.StringIO("\ufeff71000001\r\n71000002 \n")):
    got = kgs.exclude(keys, keyspace="orders")
    equal((got.new + got.known, got.invalid), (2, 0))
equal(got.known, 2)
equal(kgs.inspect(71000001, keyspace="orders").key, "71000001")
refused(lambda: kgs.exclude("71000001", keyspace="orders"), "not a single text")
refused(lambda: kgs.exclude([71000001, (71000002,)], keyspace="orders"), "index 1")

# A decoded link is what the slow constructor would make, without the members of a newer node.
members = {"key": "a", "short_url": "s", "url": url, "redirect": 302, "alias": True}
with mock.patch.object(Link, "__init__", side_effect=AssertionError):
    first, second = (decode_link({**members, "created_at": "2099-01-31T00:00:00Z", "newer": 1}) for _ in range(2))
first.tags.append("own")
equal(list(vars(second).items()), list(vars(Link(**members, created_at=midnight)).items()))
refused(lambda: decode_link(members), "created_at")
