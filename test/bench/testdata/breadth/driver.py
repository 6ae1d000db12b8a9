"""Makes the Python calls of make bench-breadth; see driver in breadth_drivers_test.go. The argument is the client's source."""

import functools
import http.client
import json
import sys
import time
from collections.abc import Iterator
from urllib.parse import quote, urlsplit

sys.path.insert(0, sys.argv[1])
from kgs_client import Client, Pool  # noqa: E402

encode = json.JSONEncoder(separators=(",", ":")).encode  # a replay must have the bytes that the Go client sent


@functools.cache
def client_of(url, token):
    return Client([url], token=token, timeout=300)


def call(client, name, args=(), options=None):
    if name == "pool":
        with Pool(client) as pool:
            for _ in range(args[0]):
                pool.take()
        return

    result = getattr(client, name)(*args, **(options or {}))
    if isinstance(result, (list, Iterator)):
        for item in result:
            if isinstance(item, Exception):
                raise item


def send(connection, method, path, headers, body=None, lines=(), all_pages=False):
    content = "\n".join(map(encode, lines if body is None else [body])).encode()
    page = path
    while True:
        connection.request(method, page, content or None, headers)
        response = connection.getresponse()
        text = response.read()
        if response.status >= 400:
            raise RuntimeError(f"{method} {page}: {response.status} {text!r}")

        answers = [json.loads(line) for line in text.splitlines()]
        cursor = all_pages and answers[0].get("next_cursor")
        if not cursor:
            return
        page = f"{path}&cursor={quote(cursor, safe='')}"


def run(url, token, requests=(), calls=()):
    """Returns the CPU seconds of a job."""
    client = client_of(url, token)
    connection = http.client.HTTPConnection(urlsplit(url).netloc)
    connection.connect()

    before = time.process_time()
    for request in requests:
        send(connection, **request)
    for one in calls:
        call(client, **one)
    used = time.process_time() - before

    connection.close()
    return used


for job in sys.stdin:
    try:
        answer = {"seconds": run(**json.loads(job))}
    except Exception as error:
        answer = {"error": repr(error)}
    print(json.dumps(answer), flush=True)
