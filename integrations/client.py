"""A client of the HTTP API that fails over between nodes. Each package includes this file through a link."""

import json
import logging
import secrets
import ssl
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from typing import Any
from urllib.parse import quote, urlencode

import urllib3

LOG = logging.getLogger(__name__)

Json = dict[str, Any]
Query = Mapping[str, str]

CLUSTER_ID = "Paxoskv-Cluster-Id"
EVENTS = "text/event-stream"
LANE_BYTES = 10
# A silent node gets this share of a call's timeout, which leaves time for two others.
ATTEMPT_SHARE = 1 / 3
# In seconds. Idle watches get a heartbeat every 15, and nodes close idle connections after 10.
RETRY_PAUSE = 0.1
WATCH_SILENCE = 20
LONGEST_IDLE = 5
IDLE_CONNECTIONS = 16
# Statuses that describe a key, a lock or a session, and are for the caller to interpret.
RESULTS = (HTTPStatus.NOT_FOUND, HTTPStatus.CONFLICT, HTTPStatus.PRECONDITION_FAILED)


class RequestError(Exception):
    """A request has failed."""


class UnavailableError(RequestError):
    """No node has answered. A write may still take effect."""


@dataclass(frozen=True)
class Response:
    status: int
    body: Json
    # Whether an earlier attempt may have taken effect.
    is_repeat: bool = False

    @property
    def ok(self) -> bool:
        return self.status < HTTPStatus.MULTIPLE_CHOICES

    def require(self) -> Json:
        """Returns the body of a success, and raises any other response."""
        if not self.ok:
            raise RequestError(f"PaxosKV responded with {self.status}: {self.body.get('detail')}")
        return self.body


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
        self._urls = urls
        self._current = 0
        self._last_used = time.monotonic()
        self._pass_file = pass_file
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
        failure = None
        while (left := deadline - time.monotonic()) > 0:
            try:
                silence = min(left, self.timeout * ATTEMPT_SHARE)
                response = self.attempt(method, path, query or {}, value, headers, silence)
                return Response(response.status, response.body, is_repeat=failure is not None)
            except UnavailableError as error:
                LOG.log(logging.DEBUG if failure else logging.WARNING, "trying another node: %s", error)
                failure = failure or error
            if version:
                headers["Paxoskv-Swap-Id"] = f"{swap_id};retry"
            time.sleep(RETRY_PAUSE)
        raise UnavailableError(f"no PaxosKV node with a quorum answered in time: {failure or path}")

    def attempt(self, method: str, path: str, query: Query, value: object, headers: Query, silence: float) -> Response:
        """Sends a request once. If the node fails, or is silent for too long, the next request goes to another."""
        if time.monotonic() - self._last_used > LONGEST_IDLE:
            self._pool.clear()
        node, self._last_used = self._current, time.monotonic()
        try:
            answer = self._pool.request(
                method,
                self._url(node, path, query),
                json=value,
                headers={**headers, **self._headers()},
                timeout=urllib3.Timeout(total=silence),
            )
            response = _parse(answer)
        except (urllib3.exceptions.HTTPError, ValueError, UnavailableError) as error:
            self._current = (node + 1) % len(self._urls)
            raise UnavailableError(f"{self._urls[node]}: {error}") from error
        self._cluster_id = self._cluster_id or answer.headers.get(CLUSTER_ID)
        return response

    def get(self, key: str, deadline: float | None = None) -> Json | None:
        response = self.request("GET", key_path(key), deadline=deadline)
        return None if response.body.get("code") == "Absent" else response.require()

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
        """Yields states of keys, until the stream ends or the client has moved to another node."""
        node = self._current
        url = self._url(node, "watch", {"prefix": prefix})
        try:
            with self._pool.request(
                "GET", url, headers=self._headers(), timeout=WATCH_SILENCE, preload_content=False
            ) as stream:
                if stream.status != HTTPStatus.OK:
                    _parse(stream).require()
                for line in stream:
                    if node != self._current:
                        return
                    if line.startswith(b"data:") and "key" in (state := json.loads(line.removeprefix(b"data:"))):
                        yield state
        except (urllib3.exceptions.HTTPError, ValueError) as error:
            raise UnavailableError(f"{self._urls[node]}: {error}") from error

    def close(self) -> None:
        self._pool.clear()

    def _url(self, node: int, path: str, query: Query) -> str:
        return f"{self._urls[node]}/v1/{path}?{urlencode(query)}"

    def _headers(self) -> dict[str, str]:
        headers = {CLUSTER_ID: self._cluster_id} if self._cluster_id else {}
        if self._pass_file:
            # Read each time, so that a pass can be replaced without a restart.
            try:
                (token,) = Path(self._pass_file).read_text().split()
            except (OSError, ValueError) as error:
                raise RequestError(f"cannot read one pass from {self._pass_file}: {error}") from error
            headers["Authorization"] = f"Bearer {token}"
        return headers


def _parse(answer: urllib3.BaseHTTPResponse) -> Response:
    for warning in answer.headers.getlist("Paxoskv-Warning"):
        LOG.warning("PaxosKV: %s", warning)
    if answer.headers.get("Content-Type") == EVENTS:
        # A request that has waited ends with one event, which is its result or its problem.
        body = json.loads(answer.data.partition(b"data:")[2])
        status = body.get("status", answer.status)
    else:
        status, body = answer.status, json.loads(answer.data or b"{}")
    is_other_cluster = status == HTTPStatus.CONFLICT and body.get("code") == "Refused"
    has_failed = status >= HTTPStatus.TOO_MANY_REQUESTS and status != HTTPStatus.INSUFFICIENT_STORAGE
    if has_failed or is_other_cluster:
        raise UnavailableError(body.get("detail", status))
    response = Response(status, body)
    if status not in RESULTS:
        response.require()
    return response
