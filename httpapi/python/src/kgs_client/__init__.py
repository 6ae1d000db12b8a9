"""Client for kgs, a replicated key service and link shortener."""

from ._client import Client
from ._codes import Code, CodeCounts, Label, Redemption, Take, Undone, Use
from ._errors import FailedError, KgsError, UnknownOutcomeError
from ._pool import Pool
from ._types import BatchLink, Keys, Link, Rule

__all__ = [
    "BatchLink",
    "Client",
    "Code",
    "CodeCounts",
    "FailedError",
    "Keys",
    "KgsError",
    "Label",
    "Link",
    "Pool",
    "Redemption",
    "Rule",
    "Take",
    "Undone",
    "UnknownOutcomeError",
    "Use",
]
