"""Locks. Each acquisition has its own session, so breaking a lock costs its holder nothing else."""

import logging
import math
import threading
import time
from urllib.parse import quote

from tooz import locking, utils

from .client import ATTEMPT_SHARE, RETRY_PAUSE, Client, Query, duration
from .errors import translated
from .responses import EVENTS, Response, UnavailableError
from .session import Session

LOG = logging.getLogger(__name__)

# In seconds. A node queues requests that wait within this range, and sends them a comment at this interval.
SHORTEST_WAIT, LONGEST_WAIT = 1, 30 * 24 * 3600
KEEP_ALIVE = 1
STEAL = {"steal": ""}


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
        """Turns False before a rival can get the lock. That is final, because the caller may then never release it."""
        for session in self._sessions.copy():
            if session.may_have_expired and self._forget(session):
                LOG.warning("lock %r is lost, because no heartbeat has succeeded in time", self.name)
        return bool(self._sessions)

    @translated()
    def acquire(self, blocking: bool | float = True, shared: bool = False, timeout: float | None = None) -> bool:
        blocks, limit = utils.convert_blocking(blocking, timeout)
        end = time.monotonic() + ((math.inf if limit is None else limit) if blocks else 0)
        session = self._take({"shared": ""} if shared else {}, end)
        if session:
            with self._mutex:
                self._sessions.append(session)
                self._held.add(self)
        return session is not None

    def _take(self, mode: Query, end: float) -> Session | None:
        """Returns None if the lock is still taken at `end`."""
        while True:
            # A repeat could queue behind its own grant, so it needs a new session.
            session = Session(self._client, self._ttl)
            try:
                if self._request(session, mode, end):
                    return session
            except UnavailableError:
                is_late = time.monotonic() > end + self._client.timeout
                # A second steal could hit the next holder.
                if is_late or self._client.has_timed_out or mode == STEAL:
                    raise
            else:
                if time.monotonic() >= end:
                    return None
            time.sleep(RETRY_PAUSE)

    def _request(self, session: Session, mode: Query, end: float) -> bool:
        """Unless the lock is granted, this withdraws the request, even after an interrupt."""
        is_granted = False
        try:
            response = self._send(session, mode, end)
            if response.body.get("code") not in ("Taken", "LeaseEnded"):
                response.require()
                # The grant may have been delayed for most of the TTL.
                is_granted = session.renew()
            return is_granted
        finally:
            if not is_granted:
                session.abandon()

    def _send(self, session: Session, mode: Query, end: float) -> Response:
        query = {**mode, "session": session.id, "request": "0", "wait": "0s"}
        silence = KEEP_ALIVE + self._client.timeout * ATTEMPT_SHARE
        if (wait := min(end - time.monotonic(), LONGEST_WAIT)) < SHORTEST_WAIT:
            return self._client.attempt("POST", self._path, query, None, {}, silence)
        # If the node renewed the session, a waiter that has frozen would still get the lock.
        query.update(wait=duration(wait), timeout=duration(KEEP_ALIVE), renew="false")
        with session.renewing():
            return self._client.attempt("POST", self._path, query, None, {"Accept": EVENTS}, silence)

    @translated()
    def release(self) -> bool:
        # Heartbeats stop first, so that the lock expires if the request fails.
        for session in self._sessions.copy():
            if self._forget(session):
                return session.close()
        return False

    @translated()
    def break_(self) -> bool:
        # A steal does not report whether there was a holder.
        if probe := self._take({}, time.monotonic()):
            probe.close()
            return False
        thief = self._take(STEAL, time.monotonic())
        is_broken = thief is not None and thief.close()
        self.renew()
        return is_broken

    @translated()
    def heartbeat(self) -> bool:
        self.renew()
        return self.acquired

    def renew(self) -> None:
        for session in self._sessions.copy():
            if not session.renew() and self._forget(session):
                LOG.warning("lock %r has expired or was broken", self.name)

    def abandon(self) -> None:
        for session in self._sessions.copy():
            if self._forget(session):
                session.abandon()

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
