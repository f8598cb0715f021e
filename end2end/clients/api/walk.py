#!/usr/bin/env python3
"""Calls every described operation of a new cluster, and compares roles and answers with the descriptions.

python3 end2end/clients/api/walk.py HOST OPERATOR_TOKEN_FILE [WALK ...]

Each module in `walks` has a function `walk(apps, cluster)`, which gets the APIs of the ports 8080 and 5050.
A module that disturbs the cluster sets `LAST = True`, and runs after the others. Its `UNREACHABLE` maps the
operations that cannot succeed on this cluster to the reason; it must still call them, for their refusal.
"""

import importlib
import json
import pathlib
import sys
import time
import urllib.request
from collections.abc import Callable

from checked import ROLES, Api, Description, Json

PORTS = (8080, 5050)


def ask(url: str, token: str, body: Json = None, method: str = "GET") -> Json:
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    content = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(url, content, headers, method=method)) as response:
        return json.loads(response.read() or "null")


def add_users(host: str, token: str) -> dict[str, str]:
    """Returns a new token for each role. The users have the names of their roles."""
    users = f"http://{host}:5050/ekiden/v1/users"
    known = {user["name"]: len(user["tokens"]) for user in ask(users, token)["users"]}
    tokens = {}
    for role in reversed(ROLES[1:]):
        if role not in known:
            groups = ["/"] if role == "deployer" else []
            ask(users, token, {"name": role, "password": "not a secret", "role": role, "groups": groups}, "POST")
        tokens[role] = ask(f"{users}/{role}/tokens/walk-{known.get(role, 0)}", token, method="POST")["token"]
    return tokens


def run(host: str, token: str, names: list[str], describe: Callable[[int], Json]) -> list[str]:
    """Returns the operations that no walk has called with success, or for its refusal if it is unreachable."""
    tokens = add_users(host, token)
    apis = [Api(host, Description(port, describe(port)), tokens) for port in PORTS]
    modules = [importlib.import_module(f"walks.{name}") for name in names]
    for module in sorted(modules, key=lambda it: getattr(it, "LAST", False)):
        start = time.monotonic()
        module.walk(*apis)
        print(f"{module.__name__}: {time.monotonic() - start:.1f} s", flush=True)
    described = {name for api in apis for name in api.description.operations}
    called = {name for api in apis for name in api.called}
    succeeded = {name for api in apis for name in api.succeeded}
    unreachable = {name for module in modules for name in getattr(module, "UNREACHABLE", {})}
    assert unreachable <= called, f"no walk asks for the refusal of {sorted(unreachable - called)}"
    return sorted(described - succeeded - unreachable)


def main(host: str, token_file: str, *names: str) -> None:
    token = pathlib.Path(token_file).read_text().strip()
    every = sorted(path.stem for path in (pathlib.Path(__file__).parent / "walks").glob("*.py"))
    left = run(
        host, token, list(names) or every, lambda port: ask(f"http://{host}:{port}/ekiden/v1/openapi.json", token)
    )
    assert names or not left, f"no walk calls {left}"


if __name__ == "__main__":
    main(*sys.argv[1:])
