"""The addresses of nodes. The system's resolver takes no timeout, so it runs in the background."""

import logging
import socket
import threading
import time

from .responses import UnavailableError

LOG = logging.getLogger(__name__)

# Seconds between lookups of a name, and between those of a node that fails, which may have moved.
LOOKUP_INTERVAL = 30
FAILED_LOOKUP_INTERVAL = 1


class Host:
    """A node's name and its last known addresses, which stay in use for as long as lookups fail."""

    def __init__(self, name: str, port: int) -> None:
        self.name = name.strip("[]")
        self.port = port
        self.authority = f"{name.rstrip('.')}:{port}"
        self._addresses: list[str] = []
        self._problem: str | None = None
        self._start_lookup()

    def addresses(self, timeout: float) -> list[str]:
        """Waits for a lookup only if none has ever succeeded."""
        if not self._addresses:
            self.refresh(0)
            self._lookup.join(timeout)
        if not self._addresses:
            raise UnavailableError(f"cannot resolve {self.name}: {self._problem or 'no name server has answered'}")
        return self._addresses

    def refresh(self, interval: float = LOOKUP_INTERVAL) -> None:
        if time.monotonic() - self._looked_up >= interval and not self._lookup.is_alive():
            self._start_lookup()

    def note_failure(self, address: str) -> None:
        """Moves the address behind the name's others."""
        self._addresses = sorted(self._addresses, key=lambda known: known == address)
        self.refresh(FAILED_LOOKUP_INTERVAL)

    def _start_lookup(self) -> None:
        self._looked_up = time.monotonic()
        lookup = threading.Thread(target=self._look_up, name="paxoskv-lookup", daemon=True)
        lookup.start()
        self._lookup = lookup

    def _look_up(self) -> None:
        try:
            results = socket.getaddrinfo(self.name, self.port, type=socket.SOCK_STREAM)
        except (OSError, UnicodeError) as error:
            if self._addresses and not self._problem:
                LOG.warning("cannot resolve %s, so its last known addresses stay in use: %s", self.name, error)
            self._problem = str(error)
            return
        self._problem = None
        found = [_text_of(result[4]) for result in results]
        if set(found) != set(self._addresses):
            self._addresses = found


def _text_of(socket_address: tuple[object, ...]) -> str:
    match socket_address:
        case (address, _port, _flow, zone) if zone:
            return f"{address}%{zone}"
        case _:
            return str(socket_address[0])
