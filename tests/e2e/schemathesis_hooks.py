"""Teaches schemathesis the parts of the API that OpenAPI has no keywords for. Nothing here reads an error's text."""

import json
from decimal import Decimal
from urllib.parse import parse_qsl, unquote, urlsplit

import jsonschema_rs
import schemathesis
from schemathesis.core.failures import ServerError
from schemathesis.openapi.checks import RejectedPositiveData


def parameters_of(request):
    """The query parameters, headers and path as sent, which includes what the configuration overrides."""
    url = urlsplit(request.url)
    return {**dict(parse_qsl(url.query, keep_blank_values=True)), **request.headers, "path": unquote(url.path)}


def conflicts_of(case, request):
    """The operation's `x-conflicts` that the request matches. OpenAPI itself cannot relate two parameters."""
    schemas = case.operation.schema.raw_schema["components"]["x-conflicts"]
    names = case.operation.definition.raw.get("x-conflicts", [])
    return [name for name in names if jsonschema_rs.is_valid(schemas[name], parameters_of(request))]


@schemathesis.check
def refuses_conflicts(context, response, case):
    """Keeps `x-conflicts` from covering requests that the node accepts."""
    if response.status_code < 300 and response.request.method == case.operation.method.upper():
        conflicts = conflicts_of(case, response.request)
        assert not conflicts, f"accepted in spite of {conflicts}"


def fits_64_bits(number):
    if number.lstrip("-").isdigit():
        return -(2**63) <= int(number) < 2**64
    try:
        return Decimal(number) == Decimal(repr(float(number)))
    except ArithmeticError:
        return False


def prints_differently(key):
    number = key.strip()
    if numbers_in(key) != [number]:
        return False
    if number.lstrip("-").isdigit():
        return number == "-0"
    return number != repr(float(number)) or number.endswith(".0")


def has_refused_number(case, request):
    """A schema cannot look into a key's JSON, nor tell the float 1e30 from the integer with that value."""
    parameters = parameters_of(request)
    keys = [parameters["bound_to"]] if "bound_to" in parameters else []
    if case.path.endswith("{key}"):
        keys.append(parameters["path"].removeprefix(case.path.removesuffix("{key}")))
    texts = [*keys, parameters.get("after", "")]
    if request.body and case.media_type == "application/json":
        texts.append(request.body)
    is_oversized = not all(fits_64_bits(number) for text in texts for number in numbers_in(text))
    return is_oversized or any(prints_differently(key) for key in keys)


def numbers_in(text):
    numbers = []
    try:
        json.loads(text, parse_int=numbers.append, parse_float=numbers.append)
    except ValueError:
        return []
    return numbers


def is_expected(failure, case, response):
    request, status = response.request, response.status_code
    given = parameters_of(request).keys()
    if isinstance(failure, ServerError) and status == 504:
        # A generated session has no owner, and a generated deadline can be near, so either may end during the write.
        has_lease = case.operation.label == "PUT /v1/kv/{key}" and given & {"session", "until", "deadline", "ttl"}
        return has_lease and response.json()["code"] == "LeaseEnded"
    if not isinstance(failure, RejectedPositiveData):
        return False
    if status == 412:
        # Whether a precondition holds depends on the store.
        return "412" in case.operation.definition.raw["responses"] and given & {"If-Match", "If-None-Match"}
    is_invalid = status == 400 and response.json()["code"] == "InvalidArgument"
    return is_invalid and (conflicts_of(case, request) or has_refused_number(case, request))


@schemathesis.hook
def filter_failure(context, failure, case, response):
    return not is_expected(failure, case, response)
