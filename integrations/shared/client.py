"""A client of the HTTP API that fails over between nodes. Each package includes this directory through links."""

import json
import logging
import math
import secrets
import ssl
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from http import HTTPStatus
from urllib.parse import quote, urlencode

import urllib3

from .hosts import Host
from .passes import PassFile
from .responses import Json, LostResultError, Response, UnavailableError, parse, watched_values

LOG = logging.getLogger(__name__)

Query = Mapping[str, str]

CLUSTER_ID = "Paxoskv-Cluster-Id"
LANE_BYTES = 10
# A silent node gets this share of a call's timeout, which leaves time for two others.
ATTEMPT_SHARE = 1 / 3
# In seconds. Idle watches get a heartbeat every 15, and nodes close idle connections after 10.
RETRY_PAUSE = 0.1
WATCH_SILENCE = 20
LONGEST_IDLE = 5
IDLE_CONNECTIONS = 16


def duration(seconds: float) -> str:
    return f"{round(seconds * 1000)}ms"


def key_path(key: str) -> str:
    return "kv/" + quote(json.dumps(key), safe="")


def version_of(entry: Json) -> str:
    return f"{entry['generation']}.{entry.get('revision', 0)}"


class Client:
    """Stays with one node until that fails. Threads can share it. Deadlines are on the monotonic clock."""

    def __init__(
        self, hosts: Sequence[str], timeout: float, protocol: str | None, ca_file: str | None, pass_file: str | None
    ) -> None:
        protocol = protocol or ("https" if ca_file else "http")
        if protocol != "https" and (protocol != "http" or ca_file):
            raise ValueError("protocol must be https, or http without ca_file")
        urls = [urllib3.util.parse_url(f"{protocol}://{str(host).strip()}") for host in hosts]
        if not urls or any(not url.host or not url.port or url.path or url.auth for url in urls):
            raise ValueError("give one or more PaxosKV nodes, each as HOST:PORT")
        try:
            tls = ssl.create_default_context(cafile=ca_file) if protocol == "https" else None
        except OSError as error:
            raise ValueError(f"cannot read ca_file {ca_file}: {error}") from error
        self.timeout = timeout
        # A further limit on each node's first attempt, for callers whose leases are shorter than the timeout allows.
        self.first_silence = math.inf
        # Whether the latest request has run out of time.
        self.has_timed_out = False
        self._protocol = protocol
        self._hosts = [Host(url.host, url.port) for url in urls if url.host and url.port]
        self._current = 0
        self._last_used = time.monotonic()
        self._pass_file = PassFile(pass_file) if pass_file else None
        self._cluster_id: str | None = None
        self._pool = urllib3.PoolManager(maxsize=IDLE_CONNECTIONS, retries=False, ssl_context=tls)

    def deadline(self) -> float:
        return time.monotonic() + self.timeout

    def request(
        self,
        method: str,
        path: str,
        query: Query | None = None,
        value: object = None,
        *,
        version: str | None = None,
        deadline: float | None = None,
    ) -> Response:
        """Repeats a request until a node answers. One with a `version` takes effect at most once."""
        deadline = deadline or self.deadline()
        swap_id = f"{secrets.token_hex(LANE_BYTES)}.1"
        headers = {"If-Match": f'"{version}"', "Paxoskv-Swap-Id": swap_id} if version else {}
        failure: UnavailableError | None = None
        tried: set[int] = set()
        while (left := deadline - time.monotonic()) > 0:
            node = self._current
            silence = min(left, self.timeout * ATTEMPT_SHARE, math.inf if node in tried else self.first_silence)
            tried.add(node)
            try:
                response = self.attempt(method, path, query or {}, value, headers, silence)
                return replace(response, is_repeat=failure is not None)
            except UnavailableError as error:
                if version and isinstance(error, LostResultError):
                    raise
                LOG.log(logging.DEBUG if failure else logging.WARNING, "trying another node: %s", error)
                failure = failure or error
            if version:
                headers["Paxoskv-Swap-Id"] = f"{swap_id};retry"
            if self._current in tried:
                time.sleep(RETRY_PAUSE)
        self.has_timed_out = True
        raise UnavailableError(f"no PaxosKV node with a quorum answered in time: {failure or path}")

    def attempt(self, method: str, path: str, query: Query, value: object, headers: Query, silence: float) -> Response:
        """Sends a request once. If the node fails, or is silent for too long, the next request goes to another."""
        node, sent = self._current, time.monotonic()
        if sent - self._last_used > LONGEST_IDLE:
            self._pool.clear()
        self._last_used = sent
        # The other nodes' addresses must be known before they are needed.
        for host in self._hosts:
            host.refresh()
        try:
            with self._exchange(self._hosts[node], method, _target(path, query), value, headers, silence) as answer:
                response = parse(answer, sent)
        except UnavailableError:
            # Another thread may have found a working node meanwhile.
            if self._current == node:
                self._current = (node + 1) % len(self._hosts)
            raise
        self._cluster_id = self._cluster_id or answer.headers.get(CLUSTER_ID)
        self.has_timed_out = False
        return response

    def get(self, key: str, deadline: float | None = None) -> Json | None:
        response = self.request("GET", key_path(key), deadline=deadline)
        return None if response.body.get("code") == "Absent" else response.require()

    def erase(self, key: str, version: str, deadline: float | None = None) -> bool:
        return self.request("DELETE", key_path(key), version=version, deadline=deadline).won()

    def create(self, key: str, value: Json, leases: Query) -> bool:
        """Returns False if the key exists. A repeat can lose to its first attempt, so the value gets a unique mark."""
        value = {**value, "put": secrets.token_urlsafe()}
        return bool(self.request("PUT", key_path(key), {"mutable": "", **leases}, value).require()["value"] == value)

    def entries(self, prefix: str) -> dict[str, Json]:
        """Lists keys through a quorum, by the rest of their names."""
        query, deadline = {"prefix": prefix, "consistent": ""}, self.deadline()
        entries: dict[str, Json] = {}
        while True:
            page = self.request("GET", "keys", query, deadline=deadline).require()
            entries.update((entry["key"].removeprefix(prefix), entry) for entry in page["keys"])
            if page["next"] is None:
                return entries
            query["after"] = page["next"]

    def watch(self, prefix: str) -> Iterator[Json]:
        """Yields all values by the rest of their names, after each change. Ends when each node has failed once."""
        target, first = _target("watch", {"prefix": prefix}), self._current
        for host in self._hosts[first:] + self._hosts[:first]:
            try:
                # This ID requests the whole state, which shows the keys that were erased between two streams.
                with self._exchange(host, "GET", target, None, {"Last-Event-ID": "0"}, WATCH_SILENCE) as stream:
                    if stream.status != HTTPStatus.OK:
                        parse(stream, time.monotonic()).require()
                    if stream.headers.get("Paxoskv-Quorum") != "false":
                        yield from watched_values(stream, prefix)
            except UnavailableError as error:
                LOG.debug("watching at another node: %s", error)

    def close(self) -> None:
        self._pool.clear()

    @contextmanager
    def _exchange(
        self, host: Host, method: str, target: str, value: object, headers: Query, silence: float
    ) -> Iterator[urllib3.BaseHTTPResponse]:
        """Yields a response with an unread body. Connects by address, so that urllib3 resolves no name."""
        headers = {**headers, **self._headers(), "Host": host.authority}
        # The certificate is still checked against the name.
        tls = {"server_hostname": host.name}
        deadline = time.monotonic() + silence
        failure: Exception = UnavailableError("resolving the name took too long")
        for address in host.addresses(silence):
            if (left := deadline - time.monotonic()) <= 0:
                break
            try:
                pool = self._pool.connection_from_host(address, host.port, self._protocol, tls)
                timeout = urllib3.Timeout(total=left)
                with pool.request(
                    method, target, json=value, headers=headers, timeout=timeout, preload_content=False, redirect=False
                ) as answer:
                    yield answer
                return
            except (urllib3.exceptions.HTTPError, ValueError, UnavailableError) as error:
                failure = error
                host.note_failure(address)
                # After any other error, the request may have been sent.
                if not isinstance(error, urllib3.exceptions.NewConnectionError):
                    break
        kind = type(failure) if isinstance(failure, UnavailableError) else UnavailableError
        raise kind(f"{self._protocol}://{host.authority}: {failure}") from failure

    def _headers(self) -> dict[str, str]:
        headers = {CLUSTER_ID: self._cluster_id} if self._cluster_id else {}
        if self._pass_file:
            headers["Authorization"] = f"Bearer {self._pass_file.read()}"
        return headers


def _target(path: str, query: Query) -> str:
    return f"/v1/{path}?{urlencode(query)}"
