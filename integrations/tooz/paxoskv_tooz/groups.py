"""Groups, their members and their leaders, as keys. Members and leaders are attached to the coordinator's session."""

import json
import logging
import threading
from contextlib import suppress
from urllib.parse import quote, unquote_to_bytes

from tooz import coordination, utils
from tooz.coordination import Capabilities

from .client import Client, key_path, version_of
from .responses import Json, RequestError, UnavailableError
from .session import Session

LOG = logging.getLogger(__name__)


def key_of(prefix: str, kind: str, *names: bytes) -> str:
    return "/".join([prefix, kind, *(quote(name, safe="") for name in names)])


class Groups:
    """The state of one coordinator from its start to its stop."""

    def __init__(self, client: Client, prefix: str, member: bytes, ttl: float) -> None:
        self._client = client
        self._prefix = prefix
        self._member = member
        self._ttl = ttl
        self._session = Session(client, ttl)
        self._joined: dict[bytes, Capabilities | None] = {}
        # The joined groups whose keys ended with an earlier session.
        self._lapsed: set[bytes] = set()
        # The version of each leader key that this member has won.
        self._leads: dict[bytes, str] = {}
        self._mutex = threading.RLock()

    def renew(self) -> None:
        """Renews the session. If it has expired, joins the groups again in a new one."""
        if self._session.renew() and not self._lapsed:
            return
        with self._mutex:
            if not self._session.renew():
                LOG.warning("the session of %r has expired, with its memberships and leaderships", self._member)
                self._session, self._lapsed = Session(self._client, self._ttl), set(self._joined)
            for group in self._lapsed & self._joined.keys():
                with suppress(coordination.GroupNotCreated, coordination.MemberAlreadyExist):
                    self._enter(group, self._joined[group])
            self._lapsed = set()

    def close(self) -> None:
        self._session.abandon()

    def create(self, group: bytes) -> None:
        if not self._client.create(self._key("groups", group), {}, {}):
            raise coordination.GroupAlreadyExist(_text(group))

    def delete(self, group: bytes) -> None:
        version = version_of(self._group(group))
        if self.members(group):
            raise coordination.GroupNotEmpty(_text(group))
        if not self._client.erase(self._key("groups", group), version):
            raise coordination.GroupNotCreated(_text(group))

    def names(self) -> list[bytes]:
        return [unquote_to_bytes(name) for name in self._client.entries(self._key("groups") + "/")]

    def join(self, group: bytes, capabilities: Capabilities | None) -> None:
        with self._mutex:
            self.renew()
            self._enter(group, capabilities)
            self._joined[group] = capabilities

    def leave(self, group: bytes) -> None:
        with self._mutex:
            self._joined.pop(group, None)
            key = self._key("members", group, self._member)
            if not self._client.erase(key, version_of(self._membership(group, self._member))):
                raise coordination.MemberNotJoined(_text(group), _text(self._member))

    def update(self, group: bytes, capabilities: Capabilities) -> None:
        path = key_path(self._key("members", group, self._member))
        with self._mutex:
            version = version_of(self._membership(group, self._member))
            if not self._client.request("PUT", path, value=_encode(capabilities), version=version).won():
                raise coordination.MemberNotJoined(_text(group), _text(self._member))
            self._joined[group] = capabilities

    def members(self, group: bytes) -> dict[bytes, Capabilities | None]:
        entries = self._client.entries(self._key("members", group) + "/")
        if not entries:
            self._group(group)
        return {unquote_to_bytes(name): _decode(entry) for name, entry in entries.items()}

    def capabilities(self, group: bytes, member: bytes) -> Capabilities | None:
        return _decode(self._membership(group, member))

    def campaign(self, group: bytes) -> bool:
        """Returns True if this member has just become the leader."""
        key = self._key("leaders", group)
        with self._mutex:
            entry = self._client.get(key)
            if entry is None:
                self.renew()
                own = {"session": self._session.id}
                value = {"member": quote(self._member), **own}
                entry = self._client.request("PUT", key_path(key), {"mutable": "", **own}, value).require()
            if entry["value"]["session"] != self._session.id or self._leads.get(group) == version_of(entry):
                return False
            self._leads[group] = version_of(entry)
            return True

    def resign(self, group: bytes) -> bool:
        return group in self._leads and self._client.erase(self._key("leaders", group), self._leads[group])

    def leader(self, group: bytes) -> bytes | None:
        entry = self._client.get(self._key("leaders", group))
        return unquote_to_bytes(entry["value"]["member"]) if entry else None

    def _enter(self, group: bytes, capabilities: Capabilities | None) -> None:
        self._group(group)
        leases = {"session": self._session.id, "bound_to": json.dumps(self._key("groups", group))}
        try:
            is_new = self._client.create(self._key("members", group, self._member), _encode(capabilities), leases)
        except RequestError as error:
            if not isinstance(error, UnavailableError):
                # The group may have been deleted meanwhile, which `join_group_create` must be able to tell.
                self._group(group)
            raise
        if not is_new:
            raise coordination.MemberAlreadyExist(_text(group), _text(self._member))

    def _group(self, group: bytes) -> Json:
        if entry := self._client.get(self._key("groups", group)):
            return entry
        raise coordination.GroupNotCreated(_text(group))

    def _membership(self, group: bytes, member: bytes) -> Json:
        if entry := self._client.get(self._key("members", group, member)):
            return entry
        raise coordination.MemberNotJoined(_text(group), _text(member))

    def _key(self, kind: str, *names: bytes) -> str:
        return key_of(self._prefix, kind, *names)


def _text(name: bytes | str) -> str:
    """The exceptions of tooz fail on names that are not UTF-8."""
    return name.decode(errors="backslashreplace") if isinstance(name, bytes) else name


def _encode(capabilities: Capabilities | None) -> Json:
    return {"capabilities": utils.dumps(capabilities).hex()}


def _decode(entry: Json) -> Capabilities | None:
    capabilities: Capabilities | None = utils.loads(bytes.fromhex(entry["value"]["capabilities"]))
    return capabilities
