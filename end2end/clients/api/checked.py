"""A client that calls operations by their ids, and fails unless the cluster does what its description says."""

import json
import time
import urllib.parse
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPMessage, HTTPResponse
from typing import Any, TypeVar

from jsonschema import Draft202012Validator
from jsonschema.exceptions import best_match

Json = Any
Found = TypeVar("Found")

METHODS = ("get", "post", "put", "patch", "delete")
# Each role may do what those before it may.
ROLES = ("anyone", "balancer", "viewer", "deployer", "operator")
PATIENCE_SECONDS = 120
EXAMPLE = object()


@dataclass(frozen=True)
class Operation:
    port: int
    method: str
    path: str
    facts: Json
    parameters: list[Json]


@dataclass(frozen=True)
class Answer:
    status: int
    headers: HTTPMessage
    body: bytes

    @property
    def json(self) -> Json:
        return json.loads(self.body)


class Description:
    """One port's OpenAPI document."""

    def __init__(self, port: int, document: Json) -> None:
        self.port = port
        self.document = document
        self.closed = close(document["components"])
        self.operations = {operation.facts["operationId"]: operation for operation in self._operations()}

    def _operations(self) -> Iterator[Operation]:
        for path, item in self.document["paths"].items():
            for method in (it for it in METHODS if it in item):
                parameters = item.get("parameters", []) + item[method].get("parameters", [])
                yield Operation(self.port, method.upper(), path, item[method], [self.resolve(it) for it in parameters])

    def resolve(self, value: Json) -> Json:
        while "$ref" in value:
            _, _, kind, name = value["$ref"].split("/")
            value = self.document["components"][kind][name]
        return value

    def check(self, schema: Json, value: Json, what: str) -> None:
        validator = Draft202012Validator({"allOf": [close(schema)], "components": self.closed})
        error = best_match(validator.iter_errors(value))
        assert error is None, f"{what}, at {error.json_path}: {error.message[:600]}"


def close(schema: Json) -> Json:
    """Forbids members that are not described. The published schemas allow them, so old clients read new answers."""
    if isinstance(schema, list):
        return [close(it) for it in schema]
    if not isinstance(schema, dict):
        return schema
    closed = {key: close(value) for key, value in schema.items()}
    return {"additionalProperties": False} | closed if "properties" in schema and "type" in schema else closed


class Api:
    """The API of one port. `tokens` has a token for each role."""

    def __init__(self, host: str, description: Description, tokens: Mapping[str, str]) -> None:
        self.host = host
        self.description = description
        self.tokens = tokens
        self.called: set[str] = set()
        self.succeeded: set[str] = set()

    def __call__(
        self,
        operation_id: str,
        body: Json = EXAMPLE,
        /,
        *,
        expect: int | None = None,
        as_role: str | None = None,
        headers: Mapping[str, str] | None = None,
        is_endless: bool = False,
        **parameters: Json,
    ) -> Answer:
        """Calls an operation with its least role, and with the described examples for the body and what is required.

        The answer must be a success, or have the status `expect`. Of a stream, the answer has only the head;
        `is_endless` announces a stream that its content type does not give away.
        """
        operation = self.description.operations[operation_id]
        target = self._target(operation, parameters)
        content, head = self._content(operation, body, is_valid=expect is None or expect < 400)
        head |= headers or {}
        role = operation.facts["x-role"]
        if operation_id not in self.succeeded and role in ROLES[1:]:
            lesser = ROLES[ROLES.index(role) - 1]
            refused = self._send(operation, target, content, head, lesser, is_endless)
            # A WebSocket opens for every role, and carries the refusal as a message.
            assert refused.status in (101, 401, 403), f"{operation_id} needs {role}, but {lesser} got {refused.status}"
            self._check(operation, refused)
        answer = self._send(operation, target, content, head, as_role or role, is_endless)
        is_expected = answer.status == expect if expect else answer.status < 400
        assert is_expected, f"{operation_id} ({target}) answered {answer.status}: {answer.body[:600]!r}"
        self._check(operation, answer)
        self.called.add(operation_id)
        if answer.status < 400 and as_role is None:
            self.succeeded.add(operation_id)
        return answer

    def _target(self, operation: Operation, given: dict[str, Json]) -> str:
        path, query = operation.path, []
        for parameter in (it for it in operation.parameters if it["in"] in ("path", "query")):
            name = parameter["name"]
            value = given.pop(name, parameter.get("example") if parameter.get("required") else None)
            if value is None:
                continue
            self.description.check(parameter["schema"], value, f"the parameter {name}")
            words = [
                it if isinstance(it, str) else json.dumps(it) for it in (value if type(value) is list else [value])
            ]
            if parameter["in"] == "path":
                # Generated clients escape slashes too.
                path = path.replace(f"{{{name}}}", urllib.parse.quote(words[0], safe=""))
            else:
                query += [(name, word) for word in words]
        assert not given, f"{operation.facts['operationId']} has no parameter {list(given)}"
        return f"{path}?{urllib.parse.urlencode(query)}" if query else path

    def _content(self, operation: Operation, body: Json, is_valid: bool) -> tuple[bytes | None, dict[str, str]]:
        answers = (self.description.resolve(it) for it in operation.facts["responses"].values())
        head = {"Accept": next(iter(next(answers).get("content", {"*/*": None})))}
        if "requestBody" not in operation.facts or body is None:
            assert body in (EXAMPLE, None), f"{operation.facts['operationId']} has no body"
            return None, head
        kind, media = next(iter(operation.facts["requestBody"]["content"].items()))
        body = media["example"] if body is EXAMPLE else body
        if is_valid and not isinstance(body, bytes):
            self.description.check(media["schema"], body, f"the body of {operation.facts['operationId']}")
        if not isinstance(body, bytes):
            write: Callable[[Json], str] = json.dumps if "json" in kind else str
            body = (urllib.parse.urlencode if "urlencoded" in kind else write)(body).encode()
        return body, head | {"Content-Type": kind}

    def _send(
        self, operation: Operation, target: str, body: bytes | None, head: dict[str, str], role: str, is_endless: bool
    ) -> Answer:
        credentials = {"Authorization": f"Bearer {self.tokens[role]}"} if role in self.tokens else {}
        connection = HTTPConnection(self.host, operation.port, timeout=PATIENCE_SECONDS)
        try:
            connection.request(operation.method, target, body, credentials | head)
            response = connection.getresponse()
            has_no_end = is_stream(response) or (is_endless and response.status == 200)
            return Answer(response.status, response.headers, b"" if has_no_end else response.read())
        finally:
            connection.close()

    def _check(self, operation: Operation, answer: Answer) -> None:
        what = f"the answer {answer.status} of {operation.facts['operationId']}"
        responses = operation.facts["responses"]
        described = responses.get(str(answer.status), responses["default"] if answer.status >= 400 else None)
        assert described is not None, f"{what} is not described"
        content = self.description.resolve(described).get("content")
        if not answer.body:
            return
        kind = answer.headers.get_content_type()
        assert content and (kind in content or "*/*" in content), f"{what} is {kind}, which is not described"
        if kind == "application/json" and kind in content:
            self.description.check(content[kind]["schema"], answer.json, what)


def is_stream(response: HTTPResponse) -> bool:
    return response.status == 101 or response.headers.get_content_type() in (
        "text/event-stream",
        "application/x-ndjson",
    )


def until(what: str, look: Callable[[], Found | None]) -> Found:
    """Returns the first true value of `look`."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (found := look()):
        assert time.monotonic() < deadline, f"gave up waiting until {what}"
        time.sleep(0.05)
    return found
