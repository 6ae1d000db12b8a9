import json

from ._errors import KgsError, Problem, verdict
from ._types import Link, decode_link

# A line has no log index, so only its code can show that the log has refused it.
LOGGED_CODES = ("alias_taken", "key_not_taken", "key_bound", "idempotency_mismatch")


class Batch:
    """Combines the responses to all attempts of a batch."""

    def __init__(self, size: int) -> None:
        self.lines: list[Link | Problem] = []
        self._size = size
        self._unclear: set[int] = set()  # some response has left the outcome of these lines open

    def add(self, body: bytes) -> None:
        """Add a response. Raise the problem of a line that needs another attempt, preferably an unclear one."""
        objects = map(json.loads, body.splitlines())
        lines = [Problem(o["status"], o, {}) if "code" in o else decode_link(o) for o in objects]
        if len(lines) != self._size:
            raise ValueError(f"the response has {len(lines)} results for {self._size} links")
        self._unclear.update(i for i, line in enumerate(lines) if isinstance(line, Problem) and line.unclear)
        for i, before in enumerate(self.lines):
            now = lines[i]
            if isinstance(before, Link) or (before.lasting and isinstance(now, Problem) and not now.unclear):
                lines[i] = before
        self.lines = lines
        if unsettled := [line for line in lines if isinstance(line, Problem) and not line.lasting]:
            raise max(unsettled, key=lambda line: line.unclear)

    def results(self, lost_answer: bool, idempotency_key: str) -> list[Link | KgsError]:
        """A refusal is only a failure if no other attempt can have created the link."""

        def judge(i: int, line: Problem) -> KgsError:
            unknown = (lost_answer or i in self._unclear) and line.code not in LOGGED_CODES
            return verdict(unknown, str(line), line, idempotency_key)

        return [line if isinstance(line, Link) else judge(i, line) for i, line in enumerate(self.lines)]
