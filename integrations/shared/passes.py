"""Reads a pass (access token), and warns before it expires."""

import base64
import json
import logging
import math
import re
import time
from datetime import UTC, datetime
from pathlib import Path

from .responses import RequestError

LOG = logging.getLogger(__name__)

# In seconds. A warning is repeated after half of the remaining time, within these limits.
WARNING_PERIOD = 7 * 24 * 3600
SHORTEST_INTERVAL, LONGEST_INTERVAL = 60, 24 * 3600


class PassFile:
    def __init__(self, path: str) -> None:
        # Errors name the path, and callers log them.
        if re.search(r"pass1\.[\w-]+\.[\w-]{43}", str(path)):
            raise ValueError("pass_file is a pass: save it in a file, and give that file's path")
        self._path = path
        self._token: str | None = None
        self._next_warning = math.inf

    def read(self) -> str:
        """Reads the file each time, so that a pass can be replaced without a restart."""
        try:
            (token,) = Path(self._path).read_text().split()
        except (OSError, ValueError) as error:
            raise RequestError(f"cannot read one pass from {self._path}: {error}") from error
        if expiry := _expiry(token):
            self._warn_if_due(token, expiry)
        return token

    def _warn_if_due(self, token: str, expiry: datetime) -> None:
        now, until = time.time(), expiry.timestamp()
        if token != self._token:
            self._token, self._next_warning = token, until - WARNING_PERIOD
        if self._next_warning <= now < until:
            self._next_warning = now + min(max((until - now) / 2, SHORTEST_INTERVAL), LONGEST_INTERVAL)
            LOG.warning("the pass in %s expires at %s: replace it with one from `paxoskv ticket`", self._path, expiry)


def _expiry(token: str) -> datetime | None:
    """Returns None for a pass that never expires, and for a malformed one, which the node explains."""
    try:
        _format, claims, _signature = token.split(".")
        return datetime.fromtimestamp(json.loads(base64.urlsafe_b64decode(claims + "=="))["until"], UTC)
    except (ValueError, KeyError, TypeError, OverflowError, OSError):
        return None
