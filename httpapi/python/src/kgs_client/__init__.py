"""Client for kgs, a replicated key service and link shortener."""

from ._client import Client
from ._codes import Code, CodeCounts, Label, Redemption, Revoked, Take, Undone, Use
from ._errors import FailedError, KgsError, UnknownOutcomeError
from ._exclusion import Exclusion, InvalidKey
from ._keyspaces import Keyspace, KeyState, Lease, Length
from ._pool import Pool
from ._types import BatchLink, Keys, Link, Rule

__all__ = [
    "BatchLink",
    "Client",
    "Code",
    "CodeCounts",
    "Exclusion",
    "FailedError",
    "InvalidKey",
    "KeyState",
    "Keys",
    "Keyspace",
    "KgsError",
    "Label",
    "Lease",
    "Length",
    "Link",
    "Pool",
    "Redemption",
    "Revoked",
    "Rule",
    "Take",
    "Undone",
    "UnknownOutcomeError",
    "Use",
]
