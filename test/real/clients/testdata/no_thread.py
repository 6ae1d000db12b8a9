"""Checks that a call on an open connection starts no thread, and still copes with slow nodes and signals."""

import os
import signal
import socket
import sys
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest import mock

from kgs_client import Client, _call

PATIENCE = 120
BODY = b'{"keyspace":"default","keys":["%s"],"receipt":"r"}'


class FakeNode(BaseHTTPRequestHandler):
    """Its key is its port. It sends the bytes of a response up to `stalls_at`, and the others after `on_stall`."""

    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        node = self.server
        node.requests += 1

        body = BODY % str(node.server_port).encode()
        head = b"HTTP/1.1 200 OK\r\nX-Kgs-Node: n1\r\nTransfer-Encoding: chunked\r\n\r\n"
        response = head + b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)
        self.wfile.write(response[: node.stalls_at])
        node.on_stall()
        self.wfile.write(response[node.stalls_at :])


def start_node() -> ThreadingHTTPServer:
    node = ThreadingHTTPServer(("127.0.0.1", 0), FakeNode)
    node.requests, node.stalls_at, node.on_stall = 0, 0, lambda: None
    node.handle_error = lambda *_: None  # clients hang up
    threading.Thread(target=node.serve_forever, daemon=True).start()
    return node


def connected_to(*nodes: ThreadingHTTPServer) -> Client:
    kgs = Client([f"127.0.0.1:{node.server_port}" for node in nodes], timeout=PATIENCE)
    assert kgs.take().keys == [str(nodes[0].server_port)]
    return kgs


def count_threads(kgs: Client) -> int:
    with mock.patch.object(_call, "in_background", side_effect=_call.in_background) as in_background:
        for _ in range(20):
            kgs.take()
    return in_background.call_count


def only_a_new_connection_needs_a_thread() -> None:
    kgs = connected_to(start_node())
    assert count_threads(kgs) == 0

    if not (child := os.fork()):
        os._exit(count_threads(kgs))
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 1


def a_response_that_stalls_anywhere_can_still_win() -> None:
    for stalls_at in 0, 5, 30, 75, -3:
        slow, silent = start_node(), start_node()
        kgs = connected_to(slow, silent)

        # The first node goes on once the hedge has reached the second one.
        hedged = threading.Event()
        slow.stalls_at, slow.on_stall = stalls_at, hedged.wait
        silent.on_stall = lambda hedged=hedged: (hedged.set(), threading.Event().wait())
        with mock.patch.object(_call.Call, "_until_hedge", side_effect=[0.2, PATIENCE]):
            assert kgs.take().keys == [str(slow.server_port)]

        slow.on_stall = lambda: None
        kgs.take()  # on the same connection, behind any copy of the request
        assert slow.requests == 3, slow.requests


def the_exception_of_a_signal_handler_reaches_the_caller() -> None:
    for kind in TimeoutError, RuntimeError, KeyboardInterrupt:
        node = start_node()
        kgs = connected_to(node)
        error = kind()
        caught = threading.Event()

        def interrupt(*_: object, error: BaseException = error) -> None:
            raise error

        def stall(caught: threading.Event = caught) -> None:
            signal.setitimer(signal.ITIMER_REAL, 0.1)
            caught.wait()

        signal.signal(signal.SIGALRM, interrupt)
        node.on_stall = stall
        try:
            raise AssertionError(f"got {kgs.take()}, want {error!r}")
        except kind as got:
            assert got is error, got

        node.on_stall = lambda: None
        caught.set()
        kgs.take()


def a_call_that_goes_on_in_a_child_leaves_no_connection_there() -> None:
    """A green thread outlives a fork. So does this call, whose signal handler forks."""
    node = start_node()
    kgs = connected_to(node)
    parent = os.getpid()
    forked = threading.Event()
    exit_codes = []

    def fork(*_: object) -> None:
        if child := os.fork():
            forked.set()
            exit_codes.append(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
            raise KeyboardInterrupt  # the child has read the response

    def stall() -> None:
        node.on_stall = lambda: None
        signal.setitimer(signal.ITIMER_REAL, 0.1)
        forked.wait()

    signal.signal(signal.SIGALRM, fork)
    node.on_stall = stall
    with suppress(KeyboardInterrupt):
        kgs.take()
    if os.getpid() != parent:
        os._exit(count_threads(kgs))
    assert exit_codes == [1], exit_codes


def a_socket_of_gevent_stays_in_its_thread() -> None:
    gevent = mock.Mock()
    gevent.get_hub.return_value = "first"

    class GreenSocket(socket.socket):
        def __init__(self, *args: int, **kwargs: int) -> None:
            super().__init__(*args, **kwargs)
            self.hub = gevent.get_hub()

    with mock.patch.dict(sys.modules, gevent=gevent), mock.patch("socket.socket", GreenSocket):
        kgs = connected_to(start_node())
        assert count_threads(kgs) == 0

        gevent.get_hub.return_value = "second"
        assert count_threads(kgs) == 1


# A busy machine must not cause a hedge.
with mock.patch.object(_call, "hedge_delay", lambda *_: PATIENCE / 2):
    only_a_new_connection_needs_a_thread()
    a_response_that_stalls_anywhere_can_still_win()
    the_exception_of_a_signal_handler_reaches_the_caller()
    a_call_that_goes_on_in_a_child_leaves_no_connection_there()
    a_socket_of_gevent_stays_in_its_thread()
