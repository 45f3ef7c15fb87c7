"""Converts the client's errors to those of tooz."""

from collections.abc import Iterator
from contextlib import contextmanager

import tooz
from tooz.coordination import ToozConnectionError

from .responses import RequestError, UnavailableError


@contextmanager
def translated() -> Iterator[None]:
    try:
        yield
    except UnavailableError as error:
        raise ToozConnectionError(str(error)) from error
    except RequestError as error:
        raise tooz.ToozError(str(error)) from error
