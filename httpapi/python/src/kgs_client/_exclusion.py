"""Splits the keys of Client.exclude into requests, and sums up the responses."""

import json
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import islice

from ._types import build
from ._values import id_text

MAX_KEYS = 10_000  # of one request
MAX_EXAMPLES = 10
BYTE_ORDER_MARK = "\ufeff"


@dataclass(frozen=True)
class InvalidKey:
    """A text that cannot be a key of the key space."""

    index: int  # in the keys of the call, from 0
    key: str  # shortened if it is longer than any key
    reason: str


@dataclass
class Exclusion:
    """What Client.exclude has done. new, known and invalid add up to the number of keys."""

    keyspace: str
    new: int = 0
    known: int = 0  # excluded before, named twice, in use as an alias, or left alone
    invalid: int = 0  # texts that cannot be keys of the key space
    invalid_examples: list[InvalidKey] = field(default_factory=list)  # the first ten
    maybe_issued: list[str] = field(default_factory=list)  # keys that kgs may have issued before they were excluded
    left_alone: list[str] = field(default_factory=list)  # those of them that are issued codes, and stay as they are
    revoked: int = 0  # issued codes that revoke_issued has revoked instead


def split_keys(keys: Iterable[object]) -> Iterator[list[str]]:
    """Yield the keys of each request. It reads only one request ahead, because a table may not fit into memory."""
    if isinstance(keys, str | bytes):
        raise TypeError("keys: want an iterable of keys, such as a list or an open file, not a single text")

    # No key has white space, but the lines of a file and the values of a CHAR column do.
    texts = (id_text(key, f"the key at index {i}").lstrip(BYTE_ORDER_MARK).strip() for i, key in enumerate(keys))
    while part := list(islice(texts, MAX_KEYS)):
        yield part


def decode_exclusion(body: bytes) -> Exclusion:
    data = json.loads(body)
    examples = [build(InvalidKey, example) for example in data.get("invalid_examples") or []]
    return build(
        Exclusion,
        data,
        invalid_examples=examples,
        maybe_issued=data.get("maybe_issued") or [],
        left_alone=data.get("left_alone") or [],
    )


def add_exclusion(total: Exclusion, part: Exclusion) -> None:
    """Add the response to the next request."""
    first = total.new + total.known + total.invalid
    for example in part.invalid_examples[: MAX_EXAMPLES - len(total.invalid_examples)]:
        total.invalid_examples.append(InvalidKey(first + example.index, example.key, example.reason))

    total.keyspace = part.keyspace
    total.new += part.new
    total.known += part.known
    total.invalid += part.invalid
    total.maybe_issued += part.maybe_issued
    total.left_alone += part.left_alone
    total.revoked += part.revoked
