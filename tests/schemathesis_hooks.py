"""The refusals of valid requests with If-Match that schemathesis cannot derive from the OpenAPI description."""

import schemathesis
from schemathesis.openapi.checks import RejectedPositiveData


@schemathesis.hook
def filter_failure(context, failure, case, response):
    if not isinstance(failure, RejectedPositiveData) or "If-Match" not in (case.headers or {}):
        return True
    # OpenAPI cannot express that parameters exclude each other.
    has_excluded = any(name in (case.query or {}) for name in ("set", "until", "session", "bound_to"))
    is_excluded = has_excluded and response.status_code == 400 and "cannot be combined" in response.text
    return not (is_excluded or response.status_code == 412)
