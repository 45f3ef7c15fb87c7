"""The interface of tooz, on top of groups and locks."""

import logging
import random
from collections.abc import Callable
from typing import Any, TypeVar, cast

import tooz
from oslo_utils.netutils import SplitResult
from tooz import coordination
from tooz.coordination import Capabilities, Characteristics, CoordAsyncResult

from .client import Client
from .errors import translated
from .groups import Groups, key_of
from .lock import Lock
from .session import RENEWAL_SHARE, SILENCE_SHARE

LOG = logging.getLogger(__name__)

T = TypeVar("T")

DEFAULTS = {"timeout": 30, "request_timeout": 10, "protocol": None, "ca_file": None, "pass_file": None}
# The base class reads these.
INHERITED = {"executor"}
# The range of both timeouts, in seconds.
SHORTEST, LONGEST = 1, 3600


class Driver(coordination.CoordinationDriverCachedRunWatchers, coordination.CoordinationDriverWithExecutor):
    """Serves `paxoskv://HOST:PORT[,HOST:PORT...][/PREFIX][?OPTIONS]`."""

    CHARACTERISTICS = (
        Characteristics.DISTRIBUTED_ACROSS_THREADS,
        Characteristics.DISTRIBUTED_ACROSS_PROCESSES,
        Characteristics.DISTRIBUTED_ACROSS_HOSTS,
    )

    def __init__(self, member_id: bytes, parsed_url: SplitResult, options: dict[str, Any]) -> None:
        super().__init__(member_id, parsed_url, options)
        # Services pass the options of other drivers too, so these cannot be errors.
        for name in sorted(self._options.keys() - DEFAULTS.keys() - INHERITED):
            LOG.warning("the option %s is ignored: the PaxosKV driver has %s", name, ", ".join(DEFAULTS))
        given: dict[str, Any] = {**DEFAULTS, **self._options}
        hosts = parsed_url.netloc.split(",")
        random.shuffle(hosts)
        try:
            self._ttl, timeout = float(given["timeout"]), float(given["request_timeout"])
            if not all(SHORTEST <= time <= LONGEST for time in (self._ttl, timeout)):
                raise ValueError(f"timeout and request_timeout must be from {SHORTEST} to {LONGEST} seconds")
            self._client = Client(hosts, timeout, given["protocol"], given["ca_file"], given["pass_file"])
        except (TypeError, ValueError) as error:
            raise tooz.ToozError(f"invalid paxoskv:// URL: {error}") from error
        self._prefix = parsed_url.path.strip("/") or "tooz"
        self._client.first_silence = self._ttl * SILENCE_SHARE
        self._locks: set[Lock] = set()
        self._started_groups: Groups | None = None
        self._is_stopped = False

    @property
    def _groups(self) -> Groups:
        if self._started_groups is None:
            raise tooz.ToozError("start the coordinator first")
        return self._started_groups

    @translated()
    def _start(self) -> None:
        self._started_groups = Groups(self._client, self._prefix, self._member_id, self._ttl)
        self._is_stopped = False

    def stop(self) -> None:
        # The base class waits for the heart, which repeats a failing heartbeat for ever.
        self._is_stopped = True
        super().stop()

    def _stop(self) -> None:
        # An earlier outage may be over.
        self._client.has_timed_out = False
        for lock in self._locks.copy():
            lock.abandon()
        self._groups.close()
        self._client.close()

    @translated()
    def heartbeat(self) -> float:
        if not self._is_stopped:
            for lock in self._locks.copy():
                lock.renew()
            self._groups.renew()
        # The heart waits for half of this, and other callers may wait for all of it.
        return 2 * self._ttl * RENEWAL_SHARE

    def get_lock(self, name: bytes) -> Lock:
        return Lock(name, key_of(self._prefix, "locks", name), self._client, self._ttl, self._locks)

    def create_group(self, group_id: bytes) -> CoordAsyncResult[None]:
        return self._submit(lambda: self._groups.create(group_id))

    def delete_group(self, group_id: bytes) -> CoordAsyncResult[None]:
        return self._submit(lambda: self._groups.delete(group_id))

    def get_groups(self) -> CoordAsyncResult[list[bytes]]:
        return self._submit(lambda: self._groups.names())

    def join_group(self, group_id: bytes, capabilities: Capabilities | None = None) -> CoordAsyncResult[None]:
        def join() -> None:
            self._groups.join(group_id, capabilities)
            self._joined_groups.add(group_id)

        return self._submit(join)

    def leave_group(self, group_id: bytes) -> CoordAsyncResult[None]:
        self._joined_groups.discard(group_id)
        return self._submit(lambda: self._groups.leave(group_id))

    def get_members(self, group_id: bytes) -> CoordAsyncResult[set[bytes]]:
        return self._submit(lambda: set(self._groups.members(group_id)))

    def get_members_with_capabilities(self, group_id: bytes) -> CoordAsyncResult[dict[bytes, Capabilities | None]]:
        return self._submit(lambda: self._groups.members(group_id))

    def get_member_capabilities(self, group_id: bytes, member_id: bytes) -> CoordAsyncResult[Capabilities | None]:
        return self._submit(lambda: self._groups.capabilities(group_id, member_id))

    def update_capabilities(self, group_id: bytes, capabilities: Capabilities) -> CoordAsyncResult[None]:
        return self._submit(lambda: self._groups.update(group_id, capabilities))

    def get_leader(self, group_id: bytes) -> CoordAsyncResult[bytes]:
        # Despite its annotation, tooz expects None if there is no leader.
        return self._submit(lambda: cast(bytes, self._groups.leader(group_id)))

    @translated()
    def stand_down_group_leader(self, group_id: bytes) -> bool:
        return self._groups.resign(group_id)

    @translated()
    def run_elect_coordinator(self) -> None:
        for group_id, hooks in self._hooks_elected_leader.copy().items():
            if hooks and self._groups.campaign(group_id):
                hooks.run(coordination.LeaderElected(group_id, self._member_id))

    def run_watchers(self, timeout: float | None = None) -> list[Any]:
        results = super().run_watchers(timeout)
        self.run_elect_coordinator()
        return results

    def _submit(self, work: Callable[[], T]) -> CoordAsyncResult[T]:
        return coordination.CoordinatorResult(self._executor.submit(work), translated)
