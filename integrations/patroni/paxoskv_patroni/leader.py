"""The leader lock.

The key `leader` has no TTL. It names a member and a *lease*, which is a key with a sliding expiry, and counts only
while that exists. Members of all releases share this format. Each TTL has its own lease, because a `change_ttl` that
a frozen node executes late could shorten a lease that the primary relies on.

A holder sets its lease and then swaps `leader`. A challenger reads `leader`, finds the lease vacant, and swaps the
version that it read. So if a late holder creates its lease again, only one of their swaps wins.
"""

from .client import Client, duration, key_path, version_of
from .responses import Json

LEADER = "leader"
LEASES = "leases/"


def live_leader(values: Json) -> str | None:
    leader = values.get(LEADER)
    return leader["name"] if leader and leader["lease"] in values else None


class LeaderLock:
    def __init__(self, client: Client, prefix: str, name: str) -> None:
        self._client = client
        self._prefix = prefix
        self._key = prefix + LEADER
        self._name = name

    def acquire(self, ttl: int) -> bool:
        deadline = self._client.deadline()
        while True:
            entry = self._client.get(self._key, deadline)
            if entry and not self._is_own(entry) and self._client.get(self._prefix + entry["value"]["lease"], deadline):
                return False
            if self._replace(entry, ttl, deadline):
                return True

    def renew(self, ttl: int) -> bool:
        """Fails if the lock was released or taken since, even if it is free again."""
        deadline = self._client.deadline()
        while (entry := self._client.get(self._key, deadline)) and self._is_own(entry):
            if self._replace(entry, ttl, deadline):
                return True
        return False

    def release(self) -> bool:
        deadline = self._client.deadline()
        # A delayed renewal can change the version.
        while (entry := self._client.get(self._key, deadline)) and self._is_own(entry):
            if self._client.erase(self._key, version_of(entry), deadline):
                return True
        return False

    def _is_own(self, entry: Json) -> bool:
        return bool(entry["value"]["name"] == self._name)

    def _replace(self, entry: Json | None, ttl: int, deadline: float) -> bool:
        lease = f"{LEASES}{self._name}/{ttl}"
        sliding = {"set": "", "ttl": duration(ttl)}
        self._client.request("PUT", key_path(self._prefix + lease), sliding, True, deadline=deadline).require()
        value, version = {"name": self._name, "lease": lease}, version_of(entry) if entry else None
        response = self._client.request(
            "PUT", key_path(self._key), {"mutable": ""}, value, version=version, deadline=deadline
        )
        return response.won()
