"""The fields have the names of the HTTP API. The page /docs of a node explains each."""

from collections.abc import Callable
from dataclasses import MISSING, dataclass, field, fields
from datetime import date, datetime, timedelta
from functools import cache
from typing import Any, Literal, TypedDict, TypeVar
from uuid import UUID

T = TypeVar("T")


@dataclass(frozen=True)
class Keys:
    """Keys that were issued to this caller only. The receipt is needed to return them."""

    keyspace: str
    keys: list[str]
    receipt: str
    take: str = ""  # the id of the take, in a redeemable key space
    warning: str = ""  # if the key space now has so many codes that they can be guessed
    expires_at: datetime | None = None  # of codes; None if they never expire
    not_before: datetime | None = None  # of codes; None if they have no start


# A rule redirects the visitors who meet all its conditions. "from" cannot be a field of a class.
Rule = TypedDict(
    "Rule",
    {
        "url": str,
        "device": str,
        "languages": list[str],
        "countries": list[str],
        "query": list[str],
        "from": date | str,
        "before": date | str,
    },
    total=False,
)


class LinkSettings(TypedDict, total=False):
    title: str
    tags: list[str]
    redirect: Literal[301, 302, 307, 308]
    expires_at: date | str  # the link is kept afterwards, unless an admin has set a retention
    ttl: timedelta | str  # instead of expires_at: a duration such as "24h"
    not_before: date | str
    max_visits: int
    paused: bool  # a paused link does not redirect, but keeps its key and its statistics
    forward_query: bool
    rules: list[Rule]
    password: str
    password_hash: str


class LinkOptions(LinkSettings, total=False):
    alias: str | UUID
    key: str  # a key that was taken before
    receipt: str  # that of the key; some key spaces require it
    keyspace: str
    domain: str
    find_if_exists: bool


class _Target(TypedDict):
    url: str


class BatchLink(_Target, LinkOptions, total=False):
    """A link for Client.create_links."""

    idempotency_key: str | UUID  # creates the link once, even if it is sent again in another batch
    receipt_line: int  # instead of a long receipt: the number of an earlier link that has it, from 1


class LinkChanges(LinkSettings, total=False):
    url: str
    owner: str  # only for editors and admins
    if_version: int  # fails with link_changed if the link has another version


class LinkQuery(TypedDict, total=False):
    tag: str | list[str]
    search: str
    q: str
    owner: str
    no_owner: bool
    state: Literal["active", "scheduled", "paused", "expired", "used_up"]
    created_since: date | str
    created_before: date | str
    order: Literal["key", "newest", "updated", "visits", "people"]
    limit: int  # the size of a page, up to 1,000; it does not limit the total


@dataclass(frozen=True)
class Link:
    """A stored link."""

    key: str
    short_url: str
    url: str
    created_at: datetime
    redirect: int
    alias: bool
    domain: str = ""
    title: str = ""
    tags: list[str] = field(default_factory=list)
    owner: str = ""
    version: int = 0
    updated_at: datetime | None = None
    expires_at: datetime | None = None
    not_before: datetime | None = None
    max_visits: int = 0
    visits: int = 0
    visits_left: int | None = None
    forward_query: bool = False
    rules: list[Rule] = field(default_factory=list)
    has_password: bool = False
    # In a batch, if an earlier request created the link: what has happened to it since.
    replay: Literal["unchanged", "changed", "deleted", "unknown"] | None = None
    created_by: str = ""
    updated_by: str = ""
    paused: bool = False
    # When an expired link will be deleted. Only in reads, and None if the cluster keeps it for ever.
    deletes_at: datetime | None = None
    # The token cannot change or delete the link. Only in reads.
    read_only: bool = False


class _Layout:
    """What build needs to know about the fields of a dataclass."""

    def __init__(self, kind: type) -> None:
        self.defaults = {f.name: f.default for f in fields(kind)}
        self.factories = [(f.name, f.default_factory) for f in fields(kind) if f.default_factory is not MISSING]
        self.required = {f.name for f in fields(kind) if f.default is MISSING and f.default_factory is MISSING}
        self.times = [name for name in self.defaults if name.endswith("_at") or name in ("not_before", "time")]


_layout_of: Callable[[type], _Layout] = cache(_Layout)


def build(kind: type[T], data: dict[str, Any], **decoded: object) -> T:
    """Return a dataclass with the fields that it knows, because newer nodes may send more.

    It does not call __init__, which in a frozen class takes longer than parsing the JSON.
    """
    layout = _layout_of(kind)
    if not data.keys() >= layout.required:
        raise TypeError(f"{kind.__name__} lacks {', '.join(sorted(layout.required - data.keys()))}")

    values = {**layout.defaults, **data, **decoded}
    if len(values) > len(layout.defaults):
        values = {name: values[name] for name in layout.defaults}
    for name, factory in layout.factories:
        if values[name] is MISSING:
            values[name] = factory()
    for name in layout.times:
        if name in data:
            values[name] = datetime.fromisoformat(data[name].replace("Z", "+00:00"))

    built = object.__new__(kind)
    object.__setattr__(built, "__dict__", values)
    return built


def decode_link(data: dict[str, Any]) -> Link:
    return build(Link, data)
