"""The refusals of valid requests that schemathesis cannot derive from the OpenAPI description."""

import schemathesis
from schemathesis.core.failures import ServerError
from schemathesis.openapi.checks import RejectedPositiveData


@schemathesis.hook
def filter_failure(context, failure, case, response):
    # A generated session has no owner, and a generated deadline can be near, so either may end during the write.
    if isinstance(failure, ServerError) and response.status_code == 504:
        names_lease = any(name in (case.query or {}) for name in ("session", "until"))
        return not (names_lease and response.json()["code"] == "LeaseEnded")
    if not isinstance(failure, RejectedPositiveData):
        return True
    # Schemathesis does not speak WebSocket.
    if case.path == "/v1/watches" and response.status_code == 426:
        return False
    if response.status_code == 400 and "cannot steal a lock in shared mode" in response.text:
        return False
    # The coverage phase counts this value as valid, although the header's pattern forbids it.
    if str((case.headers or {}).get("Paxoskv-Swap-Id")) == "0" and "malformed Paxoskv-Swap-Id" in response.text:
        return False
    # OpenAPI cannot express that one header needs another.
    if "Paxoskv-Swap-Id" in (case.headers or {}) and response.status_code == 400 and "needs If-Match" in response.text:
        return False
    # Nor that a claim takes `timeout` only with a short `wait`.
    if "timeout" in (case.query or {}) and response.status_code == 400 and "use wait to limit" in response.text:
        return False
    # Nor that JSON in a key or a value must fit CBOR exactly.
    if response.status_code == 400 and "quote it to make it a string" in response.text:
        return False
    # Nor that `bound_to_bucket` is checked only together with `bound_to`.
    is_reserved = str((case.query or {}).get("bound_to_bucket")).startswith("$")
    if is_reserved and response.status_code == 400 and "is reserved" in response.text:
        return False
    # Nor that a listing takes only one of these.
    has_both = all(name in (case.query or {}) for name in ("consistent", "local"))
    if has_both and response.status_code == 400 and "both consistent and local" in response.text:
        return False
    # Nor that `ttl` needs `set`, and excludes other leases and preconditions.
    is_ttl_misplaced = any(text in response.text for text in ("ttl needs set", "ttl cannot be combined"))
    if "ttl" in (case.query or {}) and response.status_code == 400 and is_ttl_misplaced:
        return False
    if not any(name in (case.headers or {}) for name in ("If-Match", "If-None-Match")):
        return True
    # OpenAPI cannot express that parameters exclude each other.
    has_excluded = any(name in (case.query or {}) for name in ("set", "until", "session", "bound_to"))
    is_excluded = has_excluded and response.status_code == 400 and "cannot be combined" in response.text
    return not (is_excluded or response.status_code in (304, 412))
