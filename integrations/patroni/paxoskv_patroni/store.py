"""Patroni's interface to its store."""

import json
import logging
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import wraps
from typing import Literal, ParamSpec, TypeVar

from patroni.dcs import AbstractDCS, Cluster, Leader
from patroni.exceptions import DCSError, PatroniFatalException
from patroni.postgresql.mpp import AbstractMPP

from .client import Client, duration, key_path, version_of
from .leader import LeaderLock, live_leader
from .responses import Json, RequestError
from .snapshot import CONFIG, STATUS, cluster_of

LOG = logging.getLogger(__name__)

P = ParamSpec("P")
T = TypeVar("T")

OPTIONS = ("hosts", "protocol", "ca_file", "pass_file")
# Patroni adds these to the store's section.
INHERITED = ("namespace", "name", "scope", "loop_wait", "patronictl", "ttl", "retry_timeout")
# In seconds. The first two are Patroni's defaults.
TTL = 30
RETRY_TIMEOUT = 10
WATCH_PAUSE = 1
# A replica waits this much longer, so that the leader's next status starts its cycle.
REPLICA_DELAY = 0.5
# The share of `retry_timeout` that a write gets after a request has timed out.
OUTAGE_SHARE = 1 / 10


@contextmanager
def _raising() -> Iterator[None]:
    """For the calls whose failure Patroni must tell from a lost race."""
    try:
        yield
    except RequestError as error:
        LOG.error("%s", error)
        raise DCSError(str(error)) from error
    except Exception as error:
        # After any other exception of a read, a primary would neither renew its lock nor step down.
        LOG.exception("cannot interpret Patroni's keys")
        raise DCSError(f"cannot interpret Patroni's keys: {error!r}") from error


def _or_false(write: Callable[P, T]) -> Callable[P, T | Literal[False]]:
    @wraps(write)
    def logged(*args: P.args, **kwargs: P.kwargs) -> T | Literal[False]:
        try:
            return write(*args, **kwargs)
        except RequestError as error:
            LOG.error("%s", error)
            return False

    return logged


def _connect(config: Json) -> Client:
    if unknown := sorted(config.keys() - {*OPTIONS, *INHERITED}):
        raise PatroniFatalException(f"paxoskv.{unknown[0]} is not an option: use {', '.join(OPTIONS)}")
    hosts = config.get("hosts")
    hosts = hosts if isinstance(hosts, list) else str(hosts).split(",")
    timeout = config.get("retry_timeout", RETRY_TIMEOUT)
    try:
        return Client(hosts, timeout, config.get("protocol"), config.get("ca_file"), config.get("pass_file"))
    except ValueError as error:
        raise PatroniFatalException(f"invalid section paxoskv: {error}") from error


class PaxosKV(AbstractDCS):
    def __init__(self, config: Json, mpp: AbstractMPP) -> None:
        super().__init__(config, mpp)
        self._client = _connect(config)
        self._ttl = int(config.get("ttl") or TTL)
        self._lock = LeaderLock(self._client, self.client_path(""), self._name)
        if not self._ctl:
            threading.Thread(target=self._follow, name="paxoskv-watch", daemon=True).start()

    @property
    def ttl(self) -> int:
        return self._ttl

    def set_ttl(self, ttl: int) -> None:
        if int(ttl) != self._ttl:
            self._ttl = int(ttl)
            # The old TTL may be shorter than the new loop_wait.
            self.event.set()

    def set_retry_timeout(self, retry_timeout: int) -> None:
        self._client.timeout = retry_timeout

    def _postgresql_cluster_loader(self, path: str) -> Cluster:
        return cluster_of(self._client.entries(path))

    def _mpp_cluster_loader(self, path: str) -> dict[int, Cluster]:
        groups: dict[int, dict[str, Json]] = defaultdict(dict)
        for key, entry in self._client.entries(path).items():
            group, _, name = key.partition("/")
            if self._mpp.group_re.match(group):
                groups[int(group)][name] = entry
        return {group: cluster_of(entries) for group, entries in groups.items()}

    @_raising()
    def _load_cluster(self, path: str, loader: Callable[[str], T]) -> T:
        return loader(path)

    @_raising()
    def attempt_to_acquire_leader(self) -> bool:
        return self._lock.acquire(self._ttl)

    @_raising()
    def _update_leader(self, leader: Leader) -> bool:
        return self._lock.renew(self._ttl)

    @_or_false
    def take_leader(self) -> bool:
        return self._lock.acquire(self._ttl)

    @_or_false
    def _delete_leader(self, leader: Leader) -> bool:
        return self._lock.release()

    @_or_false
    def touch_member(self, data: Json) -> bool:
        path, sliding = key_path(self.member_path), {"set": "", "ttl": duration(self._ttl), "change_ttl": ""}
        response = self._client.request("PUT", path, sliding, json.dumps(data), deadline=self._write_deadline())
        return bool(response.require())

    @_or_false
    def initialize(self, create_new: bool = True, sysid: str = "") -> bool:
        if create_new:
            return self._client.create(self.initialize_path, {"sysid": sysid}, {})
        return bool(self._write(self.initialize_path, {"sysid": sysid}))

    def cancel_initialization(self) -> bool:
        return self._erase(self.initialize_path)

    @_or_false
    def delete_cluster(self) -> bool:
        return not self._client.request("DELETE", "keys", {"prefix": self.client_path("")}).require()["permanent"]

    def set_config_value(self, value: str, version: str | None = None) -> bool:
        return bool(self._write(self.config_path, value, version))

    def set_failover_value(self, value: str, version: str | None = None) -> bool:
        return bool(self._write(self.failover_path, value, version))

    def set_history_value(self, value: str) -> bool:
        return bool(self._write(self.history_path, value))

    def set_sync_state_value(self, value: str, version: str | None = None) -> str | bool:
        return self._write(self.sync_path, value, version)

    def delete_sync_state(self, version: str | None = None) -> bool:
        return self._erase(self.sync_path, version)

    def _write_leader_optime(self, last_lsn: str) -> bool:
        return bool(self._write(self.leader_optime_path, last_lsn))

    def _write_status(self, value: str) -> bool:
        return bool(self._write(self.status_path, value))

    def _write_failsafe(self, value: str) -> bool:
        return bool(self._write(self.failsafe_path, value))

    def watch(self, leader_version: str | None, timeout: float) -> bool:
        if is_woken := self.event.wait(timeout + REPLICA_DELAY if leader_version else timeout):
            self.event.clear()
        return is_woken

    def _write_deadline(self) -> float:
        """Several writes follow a renewal. With a full timeout each, a cut-off primary would outlast its lock."""
        return time.monotonic() + self._client.timeout * (OUTAGE_SHARE if self._client.has_timed_out else 1)

    @_or_false
    def _write(self, key: str, value: object, version: str | None = None) -> str | bool:
        """Returns the new version. A plain set that a frozen node executes late could undo later writes."""
        deadline, expected = self._write_deadline(), version
        while True:
            response = self._client.request(
                "PUT", key_path(key), {"mutable": ""}, value, version=expected, deadline=deadline
            )
            if response.won():
                return version_of(response.body)
            if version:
                return False
            expected = version_of(response.body) if "generation" in response.body else None

    @_or_false
    def _erase(self, key: str, version: str | None = None) -> bool:
        deadline = self._write_deadline()
        if version:
            return self._client.erase(key, version, deadline)
        while entry := self._client.get(key, deadline):
            if self._client.erase(key, version_of(entry), deadline):
                break
        return True

    def _follow(self) -> None:
        """Wakes Patroni for a new leader or configuration, and a replica for a new status. Its loop polls anyway."""
        seen: tuple[object, ...] = ()
        while True:
            try:
                for values in self._client.watch(self.client_path("")):
                    leader = live_leader(values)
                    state = (leader, values.get(CONFIG), None if leader == self._name else values.get(STATUS))
                    if state != seen:
                        seen = state
                        self.event.set()
            except Exception as error:
                # Patroni's own reads report the same problem.
                LOG.debug("the watch has failed: %r", error)
            time.sleep(WATCH_PAUSE)
