"""Sorts responses into results, errors, and reasons to try another node."""

import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from typing import Any

import urllib3

Json = dict[str, Any]

EVENTS = "text/event-stream"
# Statuses that describe a key, a lock or a session, and are for the caller to interpret.
RESULTS = (HTTPStatus.NOT_FOUND, HTTPStatus.CONFLICT, HTTPStatus.PRECONDITION_FAILED)


class RequestError(Exception):
    """A request has failed."""


class UnavailableError(RequestError):
    """No node has answered. A write may still take effect."""


class LostResultError(UnavailableError):
    """A write may have taken effect, and no node can tell any more."""


@dataclass(frozen=True)
class Response:
    status: int
    body: Json
    # When the attempt that got this response began, on the monotonic clock.
    sent: float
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

    def won(self) -> bool:
        """Whether a conditional write has taken effect. Raises if it has neither won nor lost."""
        return self.status != HTTPStatus.PRECONDITION_FAILED and bool(self.require().get("won", True))


def parse(answer: urllib3.BaseHTTPResponse, sent: float) -> Response:
    if answer.headers.get("Content-Type") == EVENTS:
        # A request that has waited ends with one event, which is its result or its problem.
        body = _object(answer.data.partition(b"data:")[2], answer.status)
        status = body.get("status", answer.status)
    else:
        status, body = answer.status, _object(answer.data or b"{}", answer.status)
    detail = str(body.get("detail", status))
    if status == HTTPStatus.GATEWAY_TIMEOUT and (body.get("forgotten") or body.get("code") == "LeaseEnded"):
        raise LostResultError(detail)
    is_other_cluster = status == HTTPStatus.CONFLICT and body.get("code") == "Refused"
    has_failed = status >= HTTPStatus.TOO_MANY_REQUESTS and status != HTTPStatus.INSUFFICIENT_STORAGE
    if has_failed or is_other_cluster or status == HTTPStatus.REQUEST_TIMEOUT:
        raise UnavailableError(detail)
    response = Response(status, body, sent)
    if status not in RESULTS:
        response.require()
    return response


def watched_values(lines: Iterable[bytes], prefix: str) -> Iterator[Json]:
    """Yields all values of a prefix watch once they are listed, and after each change. Ends without a quorum."""
    values: Json = {}
    event, is_listed = b"", False
    for line in lines:
        field, _, text = line.strip().partition(b":")
        if field == b"event":
            event = text.strip()
        if field != b"data":
            continue
        if event == b"error" or (event == b"quorum" and not json.loads(text)["quorum"]):
            return
        if event == b"reset":
            values, is_listed = {}, False
        elif event == b"listed":
            is_listed = True
        elif not event:
            state = json.loads(text)
            name = state["key"].removeprefix(prefix)
            if "value" in state:
                values[name] = state["value"]
            else:
                values.pop(name, None)
        event = b""
        if is_listed:
            yield values


def _object(text: bytes, status: int) -> Json:
    with suppress(ValueError):
        if isinstance(body := json.loads(text), dict):
            return body
    raise UnavailableError(f"a response with status {status} is incomplete, or not from PaxosKV")
