import math
import queue
import socket
import ssl
import threading
from time import monotonic

from ._fork import PerProcess
from ._threads import in_background

# All times are in seconds.
CONNECT_TIMEOUT = 2.0  # for each IP address of a name
DIAL_PAUSE = 0.25  # before the next one is tried as well, as in RFC 8305
# How often a load balancer may choose the same faulty node in a row before a client stops hoping for another.
BALANCER_TRIES = 4
# Keeps an IP address that has not accepted a connection behind those whose nodes have failed. It may never work.
UNREACHABLE_PENALTY = 10.0


class Dialer:
    """Connects to the first IP address of a name that responds, and tries those last that have failed."""

    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None, redials: bool) -> None:
        """With redials, a dial that hangs is repeated, because a load balancer may then choose another node."""
        self._host = host
        self._port = port
        self._tls = tls
        self._redials = redials
        self._redialing = PerProcess(threading.Lock)  # held by the one connect that may dial an IP address again
        self._failed_at: dict[str, float] = {}  # by IP address

    def avoid(self, ip: str, penalty: float = 0) -> None:
        """Move an IP address behind the others, and behind those that fail within the penalty."""
        self._failed_at[ip] = monotonic() + penalty

    def connect(self) -> tuple[str, socket.socket]:
        """Return an IP address and a socket whose handshakes are complete."""
        ips = self._lookup()
        redialing = self._redialing.get()
        if not (self._redials and len(ips) == 1 and redialing.acquire(blocking=False)):
            return self._race(ips)

        try:
            return self._race(ips * BALANCER_TRIES)
        finally:
            redialing.release()

    def _race(self, untried: list[str]) -> tuple[str, socket.socket]:
        """Return the first connection. Dial the next IP address when one fails, or after DIAL_PAUSE."""
        pending: list[str] = []
        errors: list[Exception] = []
        results: queue.Queue[tuple[str, socket.socket | Exception]] = queue.Queue()
        first = threading.Lock()

        def start(ip: str) -> None:
            pending.append(ip)
            in_background(lambda: dial(ip))

        def dial(ip: str) -> None:
            try:
                sock = self._open(ip)
            except Exception as error:
                results.put((ip, error))
                return

            if first.acquire(blocking=False):
                results.put((ip, sock))
            else:
                sock.close()

        while untried or pending:
            if untried:
                start(untried.pop(0))
            try:
                ip, result = results.get(timeout=DIAL_PAUSE)
            except queue.Empty:
                continue

            if not isinstance(result, Exception):
                for overtaken in pending[: pending.index(ip)]:
                    self.avoid(overtaken, UNREACHABLE_PENALTY)
                return ip, result

            pending.remove(ip)
            untried = [other for other in untried if other != ip]
            errors.append(result)

        # A wrong certificate says more than another IP address at which nothing listens.
        raise next((error for error in errors if isinstance(error, ssl.SSLError)), errors[-1])

    def _lookup(self) -> list[str]:
        """Return the IP addresses. Those that have not failed keep the order of the resolver."""
        found = socket.getaddrinfo(self._host, self._port, 0, socket.SOCK_STREAM)
        ips = [f"{at[0]}%{at[3]}" if len(at) == 4 and at[3] else str(at[0]) for *_, at in found]  # keeps an IPv6 zone

        for gone in set(self._failed_at).difference(ips):
            self._failed_at.pop(gone, None)
        return sorted(ips, key=lambda ip: self._failed_at.get(ip, -math.inf))

    def _open(self, ip: str) -> socket.socket:
        sock = socket.create_connection((ip, self._port), CONNECT_TIMEOUT)
        try:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return self._tls.wrap_socket(sock, server_hostname=self._host) if self._tls else sock
        except BaseException:
            sock.close()
            raise
