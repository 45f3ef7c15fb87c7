"""TTL sessions."""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from .client import Client, duration
from .responses import RequestError

# Shares of a TTL: between renewals, and for a silent node. A renewal can pass two silent nodes and still be in time.
RENEWAL_SHARE = 1 / 3
SILENCE_SHARE = 1 / 4
# The share that the cluster guarantees despite clock drift.
CERTAIN_SHARE = 0.999


class Session:
    def __init__(self, client: Client, ttl: float) -> None:
        self._client = client
        self._ttl = ttl
        response = client.request("POST", "sessions", {"ttl": duration(ttl)})
        self.id: str = response.require()["session"]
        # When the latest successful renewal was sent.
        self._renewed = response.sent

    @property
    def may_have_expired(self) -> bool:
        return time.monotonic() >= self._renewed + self._ttl * CERTAIN_SHARE

    def renew(self) -> bool:
        """Returns False if the session has ended."""
        response = self._client.request("PUT", f"sessions/{self.id}")
        if response.ok:
            self._renewed = max(self._renewed, response.sent)
        return response.ok

    @contextmanager
    def renewing(self) -> Iterator[None]:
        """Renews in the background, because a coordinator without a heart cannot while its thread waits."""
        stopped = threading.Event()

        def keep_alive() -> None:
            while not stopped.wait(self._ttl * RENEWAL_SHARE):
                with suppress(RequestError):
                    self.renew()

        threading.Thread(target=keep_alive, name="paxoskv-renewal", daemon=True).start()
        try:
            yield
        finally:
            stopped.set()

    def close(self) -> bool:
        """Returns False if the session had certainly ended before."""
        response = self._client.request("DELETE", f"sessions/{self.id}")
        return response.ok or response.is_repeat

    def abandon(self) -> None:
        """Closes the session if the cluster is in reach. Otherwise it expires."""
        if not self._client.has_timed_out:
            with suppress(RequestError):
                self.close()
