from __future__ import annotations

import hashlib
import json
import math
import re
import ssl
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, TypeVar
from urllib.parse import quote, urlencode

from ._batch import Batch
from ._call import Call, Cluster, Request, new_key
from ._errors import FailedError, KgsError, UnknownOutcomeError
from ._node import Node
from ._types import BatchLink, Keys, Link, LinkChanges, LinkOptions, LinkQuery, decode_link

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")

MAX_BATCH = 10_000
SMALL_RETURN = 1 << 20  # bytes that all versions of kgs accept, and nginx by default


class Client:
    """A client for a kgs cluster. Threads can share it, and it keeps working after a fork.

    Its calls raise FailedError or UnknownOutcomeError. All changes with the same `idempotency_key` within a day take
    effect once; by default, each call has a random one.
    """

    def __init__(
        self,
        addresses: str | Iterable[str],
        *,
        token: str | None = None,
        timeout: float = 15.0,
        domain: str | None = None,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        """Each address is a URL or host:port. `timeout` limits each call with all its retries, in seconds."""
        nodes = [Node(address, tls) for address in ([addresses] if isinstance(addresses, str) else addresses)]
        if not nodes:
            raise ValueError("no address")
        if token and not re.fullmatch("[ -~]+", token):
            raise ValueError("the token contains a line break or another invalid character")
        if not 0 < timeout < math.inf:
            raise ValueError(f"timeout {timeout}: want a positive number of seconds")
        self._cluster = Cluster(nodes, token, timeout)
        self._domain = domain or None

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the idle connections."""
        for node in self._cluster.nodes:
            node.close_idle()

    def take(self, count: int = 1, *, keyspace: str | None = None, idempotency_key: str | None = None) -> Keys:
        """Take 1 to 100,000 keys. If a response is lost, so are its keys, unless the call has an idempotency key."""
        body = _encode({"count": count, "keyspace": keyspace} if keyspace else {"count": count})
        # No key by default: with one, the request goes through the log instead of the leader's memory.
        return Call(self._cluster, Request("POST", "/v1/keys", _keys, body, idempotency_key)).run()

    def return_keys(self, receipt: str, keys: Iterable[str], *, idempotency_key: str | None = None) -> int:
        """Return unused keys of one receipt, and report their number. If the request is too large, send parts."""
        keys = list(keys)
        key = part_key = idempotency_key or new_key()

        def send(part: list[str]) -> int:
            body = {"receipt": receipt, "keys": part}
            return self._change("POST", "/v1/keys/return", body, part_key, lambda b: int(json.loads(b)["returned"]))

        try:
            return send(keys)
        except FailedError as error:
            if error.status != 413 or len(keys) < 2:
                raise
        size = max(1, max(SMALL_RETURN - len(receipt) - 64, SMALL_RETURN // 2) // (max(map(len, keys)) + 3))
        returned = 0
        try:
            for start in range(0, len(keys), size):
                returned += send(keys[start : start + size])
                part_key = hashlib.sha256(part_key.encode()).hexdigest()  # the same if the call is repeated
        except KgsError as error:
            error.returned += returned
            if isinstance(error, UnknownOutcomeError):
                error.idempotency_key = key
            raise
        return returned

    def create_link(self, url: str, *, idempotency_key: str | None = None, **options: Unpack[LinkOptions]) -> Link:
        """Store a link. Without `alias` or `key`, it gets a generated key."""
        return self._change("POST", self._target("/v1/links"), {"url": url, **options}, idempotency_key, _link)

    def create_links(self, links: Iterable[BatchLink], *, idempotency_key: str | None = None) -> list[Link | KgsError]:
        """Store up to 10,000 links, and return a Link or a FailedError for each.

        If the outcome of any is unknown, this raises: send the same links again with the error's `idempotency_key`.
        """
        lines = [_encode(link) + b"\n" for link in links]
        if not lines:
            return []
        if len(lines) > MAX_BATCH:
            raise ValueError(f"{len(lines)} links: at most {MAX_BATCH} in a batch")
        key = idempotency_key or new_key()
        batch = Batch(len(lines))
        target = self._target("/v1/links/batch")
        call = Call(self._cluster, Request("POST", target, batch.add, b"".join(lines), key, "application/x-ndjson", 30))
        try:
            call.run()
        except KgsError:
            if not batch.lines:  # otherwise each link has its own result
                raise
        results = batch.results(call.lost_answer, key)
        for result in results:
            if isinstance(result, UnknownOutcomeError):
                error = UnknownOutcomeError("the outcome is unknown: some links of the batch may exist")
                vars(error).update(vars(result), results=results)
                raise error from result
        return results

    def get_link(self, key: str) -> Link:
        """Return a link, or fail with the code link_not_found."""
        return Call(self._cluster, Request("GET", self._target(_link_path(key)), _link)).run()

    def update_link(self, key: str, *, idempotency_key: str | None = None, **changes: Unpack[LinkChanges]) -> Link:
        """Change the given fields of a link. "", [] and 0 clear a field."""
        return self._change("PATCH", self._target(_link_path(key)), changes, idempotency_key, _link)

    def delete_link(self, key: str, *, if_version: int | None = None, idempotency_key: str | None = None) -> None:
        """Delete a link. Its key is never issued again."""
        target = self._target(_link_path(key), if_version=if_version)
        self._change("DELETE", target, None, idempotency_key, lambda _: None)

    def links(self, **query: Unpack[LinkQuery]) -> Iterator[Link]:
        """Yield all matching links. Pages are read as the loop needs them; the timeout applies to each page."""
        cursor = None
        while True:
            target = self._target("/v1/links", cursor=cursor, **query)
            links, cursor = Call(self._cluster, Request("GET", target, _page)).run()
            yield from links
            if not cursor:
                return

    def _change(
        self, method: str, target: str, body: Mapping[str, object] | None, key: str | None, decode: Callable[[bytes], T]
    ) -> T:
        data = None if body is None else _encode(body)
        return Call(self._cluster, Request(method, target, decode, data, key or new_key())).run()

    def _target(self, path: str, **parameters: object) -> str:
        given = {"domain": self._domain, **parameters}.items()
        query = {name: _time(v) if isinstance(v, datetime) else v for name, v in given if v is not None}
        return f"{path}?{urlencode(query, doseq=True)}" if query else path


def _link_path(key: str) -> str:
    if key in ("", ".", ".."):  # it would name another route
        raise ValueError(f"{key!r} is not a key")
    return f"/v1/links/{quote(key, safe='')}"


def _time(value: object) -> str:
    if not isinstance(value, datetime):
        raise TypeError(f"cannot send a value of type {type(value).__name__}")
    if value.utcoffset() is None:
        raise ValueError(f"the time {value} needs a time zone")
    return value.isoformat()


def _encode(body: Mapping[str, object]) -> bytes:
    return json.dumps(body, default=_time, ensure_ascii=False, separators=(",", ":")).encode()


def _keys(body: bytes) -> Keys:
    data = json.loads(body)
    return Keys(data["keyspace"], data["keys"], data["receipt"])


def _link(body: bytes) -> Link:
    return decode_link(json.loads(body))


def _page(body: bytes) -> tuple[list[Link], str | None]:
    data = json.loads(body)
    return [decode_link(link) for link in data["links"]], data["next_cursor"]
