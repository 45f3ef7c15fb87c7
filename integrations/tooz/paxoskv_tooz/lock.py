"""Locks. Each acquisition has its own session, so breaking a lock costs its holder nothing else."""

import logging
import math
import threading
import time
from urllib.parse import quote

from tooz import locking, utils

from .client import ATTEMPT_SHARE, EVENTS, RETRY_PAUSE, Client, Query, UnavailableError, duration
from .errors import translated
from .session import Session

LOG = logging.getLogger(__name__)

# In seconds. A node queues requests that wait within this range, and sends them a comment at this interval.
SHORTEST_WAIT, LONGEST_WAIT = 1, 30 * 24 * 3600
KEEP_ALIVE = 1


class Lock(locking.Lock):
    def __init__(self, name: bytes, key: str, client: Client, ttl: float, held: set["Lock"]) -> None:
        """The lock is in `held` while it needs heartbeats."""
        super().__init__(name)
        self._path = "locks/" + quote(key, safe="")
        self._client = client
        self._ttl = ttl
        self._held = held
        # A shared lock can have several.
        self._sessions: list[Session] = []
        self._mutex = threading.Lock()

    @property
    def acquired(self) -> bool:
        return bool(self._sessions)

    @translated()
    def acquire(self, blocking: bool | float = True, shared: bool = False, timeout: float | None = None) -> bool:
        blocks, limit = utils.convert_blocking(blocking, timeout)
        end = time.monotonic() + ((math.inf if limit is None else limit) if blocks else 0)
        while True:
            try:
                session = self._request({"shared": ""} if shared else {}, end)
            except _InterruptedError:
                if time.monotonic() > end + self._client.timeout:
                    raise
            else:
                if session:
                    break
                if time.monotonic() >= end:
                    return False
            time.sleep(RETRY_PAUSE)
        with self._mutex:
            self._sessions.append(session)
            self._held.add(self)
        return True

    def _request(self, mode: Query, end: float) -> Session | None:
        """Returns None if the lock is taken. A repeat could queue behind its own grant, so it needs a new session."""
        session = Session(self._client, self._ttl)
        query, headers = {**mode, "session": session.id, "request": "0", "wait": "0s"}, {}
        if (wait := min(end - time.monotonic(), LONGEST_WAIT)) >= SHORTEST_WAIT:
            query.update(wait=duration(wait), timeout=duration(KEEP_ALIVE))
            headers["Accept"] = EVENTS
        silence = KEEP_ALIVE + self._client.timeout * ATTEMPT_SHARE
        try:
            response = self._client.attempt("POST", self._path, query, None, headers, silence)
        except UnavailableError as error:
            session.close()
            raise _InterruptedError(str(error)) from error
        # The grant may have been delayed for most of the TTL.
        if response.ok and session.renew():
            return session
        session.close()
        if response.body.get("code") not in ("Taken", "LeaseEnded"):
            response.require()
        return None

    @translated()
    def release(self) -> bool:
        # Heartbeats stop first, so that the lock expires if the request fails.
        for session in self._sessions.copy():
            if self._forget(session):
                return session.close()
        return False

    @translated()
    def break_(self) -> bool:
        thief = self._request({"steal": ""}, time.monotonic())
        self.heartbeat()
        return thief is not None and thief.close()

    @translated()
    def heartbeat(self) -> bool:
        for session in self._sessions.copy():
            if not session.renew() and self._forget(session):
                LOG.warning("lock %r has expired or was broken", self.name)
        return self.acquired

    def is_still_owner(self) -> bool:
        return self.heartbeat()

    def _forget(self, session: Session) -> bool:
        """Returns False if another thread was first."""
        with self._mutex:
            if session not in self._sessions:
                return False
            self._sessions.remove(session)
            if not self._sessions:
                self._held.discard(self)
            return True


class _InterruptedError(UnavailableError):
    """One node has failed during a request, which another node has then withdrawn."""
