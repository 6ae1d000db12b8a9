"""Client for kgs, a replicated key service and link shortener."""

from ._client import Client
from ._errors import FailedError, KgsError, UnknownOutcomeError
from ._pool import Pool
from ._types import BatchLink, Keys, Link, Rule

__all__ = ["BatchLink", "Client", "FailedError", "Keys", "KgsError", "Link", "Pool", "Rule", "UnknownOutcomeError"]
