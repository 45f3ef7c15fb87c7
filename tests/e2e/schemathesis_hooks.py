"""Teaches schemathesis the parts of the API that OpenAPI has no keywords for. Nothing here reads an error's text."""

import json
from decimal import Decimal
from urllib.parse import parse_qsl, unquote, urlsplit

import jsonschema_rs
import schemathesis
from schemathesis.core.failures import ServerError
from schemathesis.openapi.checks import RejectedPositiveData


def parameters_of(request):
    """The query parameters and headers as they were sent, which includes those that the configuration overrides."""
    return {**dict(parse_qsl(urlsplit(request.url).query, keep_blank_values=True)), **request.headers}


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


def has_oversized_number(case, request):
    """A schema cannot look into a key's JSON, nor tell the float 1e30 from the integer with that value."""
    parameters = parameters_of(request)
    texts = [parameters[name] for name in ("after", "bound_to") if name in parameters]
    if case.path.endswith("{key}"):
        texts.append(unquote(urlsplit(request.url).path.removeprefix(case.path.removesuffix("{key}"))))
    if request.body and case.media_type == "application/json":
        texts.append(request.body)
    return not all(fits_64_bits(number) for text in texts for number in numbers_in(text))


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
        has_lease = case.operation.label == "PUT /v1/kv/{key}" and given & {"session", "until", "ttl"}
        return has_lease and response.json()["code"] == "LeaseEnded"
    if not isinstance(failure, RejectedPositiveData):
        return False
    if status == 412:
        # Whether a precondition holds depends on the store.
        return "412" in case.operation.definition.raw["responses"] and given & {"If-Match", "If-None-Match"}
    is_invalid = status == 400 and response.json()["code"] == "InvalidArgument"
    return is_invalid and (conflicts_of(case, request) or has_oversized_number(case, request))


@schemathesis.hook
def filter_failure(context, failure, case, response):
    return not is_expected(failure, case, response)
