"""Converts the arguments of calls to the texts of the HTTP API."""

import json
from collections.abc import Mapping
from datetime import date, datetime, timedelta
from uuid import UUID


def encode(body: Mapping[str, object]) -> bytes:
    return json.dumps(body, default=as_text, ensure_ascii=False, separators=(",", ":")).encode()


def as_text(value: object) -> str:
    """Return the text for a value that JSON lacks. Nodes read a date as the start of that day in UTC."""
    if isinstance(value, datetime) and value.utcoffset() is None:
        raise ValueError(f"the time {value} needs a time zone")
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, timedelta):
        return f"{value // timedelta(milliseconds=1)}ms"
    if isinstance(value, UUID):
        return str(value)
    raise TypeError(f"cannot send a value of type {type(value).__name__}")


def id_text(value: object, what: str) -> str:
    """Return the text of an id from the caller's database, such as an order number."""
    if isinstance(value, str):
        return value
    if isinstance(value, int | UUID) and not isinstance(value, bool):
        return str(value)
    raise TypeError(f"{what}: want a str, an int or a UUID, not {type(value).__name__}")
