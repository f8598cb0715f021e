#!/usr/bin/env python3
"""Lets a public generator make clients from a cluster's descriptions, and runs an app with the client of port 8080.

python3 end2end/clients/api/generated.py HOST OPERATOR_TOKEN_FILE

It needs `openapi-python-client` from PyPI.
"""

import importlib
import json
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable

from checked import Json, until
from walk import PORTS, ask

APP = "generated/greeter"
GREETING = "hello from a generated client"


def generate(description: Json, package: pathlib.Path) -> None:
    """Fails on any warning, because the generator warns when it leaves out a schema or an operation."""
    document, config = package.with_suffix(".json"), package.with_suffix(".yaml")
    document.write_text(json.dumps(description))
    # The default hooks only format the code.
    config.write_text("post_hooks: []")
    generator = [sys.executable, "-m", "openapi_python_client", "generate", "--meta=none", "--fail-on-warning"]
    subprocess.run([*generator, f"--path={document}", f"--config={config}", f"--output-path={package}"], check=True)
    importlib.invalidate_caches()
    for module in package.glob("api/*/[!_]*.py"):
        importlib.import_module(".".join(module.relative_to(package.parent).with_suffix("").parts))


def run_app(package: str, url: str, token: str) -> None:
    """Creates an app, scales it, reads its logs and destroys it."""
    models = importlib.import_module(f"{package}.models")
    client = importlib.import_module(package).AuthenticatedClient(url, token, httpx_args={"trust_env": False})

    def call(operation: str, *path: str, **arguments: Json) -> Json:
        answer = importlib.import_module(f"{package}.api.{operation}").sync_detailed(*path, client=client, **arguments)
        assert answer.status_code < 400, f"{operation} answered {answer.status_code}: {answer.content[:600]!r}"
        return answer.parsed

    def wait_for(deployment: str) -> None:
        until("the deployment ends", lambda: all(it.id != deployment for it in call("deployments.list_deployments")))

    def greeters() -> set[str]:
        return {line.task for line in call("logs.get_logs", app=f"/{APP}").lines if line.text == GREETING}

    definition = models.AppDefinition(id=APP, cmd=f"echo {GREETING}; exec sleep 1000", cpus=0.01, mem=32)
    wait_for(call("apps.create_app", body=definition).deployments[0].id)
    wait_for(call("apps.patch_app", APP, body=models.AppDefinition(instances=2)).deployment_id)
    app = call("apps.get_app", APP).app
    assert app.tasks_running == 2, app
    assert (app.cpus, app.mem) == (definition.cpus, definition.mem), f"scaling has changed other members: {app}"
    until("both tasks have greeted", lambda: greeters() >= {task.id for task in app.tasks})
    wait_for(call("apps.delete_app", APP).deployment_id)
    assert not call("apps.list_apps", id=APP).apps
    call("groups.delete_group", "generated")


def run(host: str, token: str, describe: Callable[[int], Json]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        sys.path.insert(0, folder)
        for port in PORTS:
            generate(describe(port), pathlib.Path(folder, f"ekiden_{port}"))
        run_app("ekiden_8080", f"http://{host}:8080", token)


def main(host: str, token_file: str) -> None:
    token = pathlib.Path(token_file).read_text().strip()
    run(host, token, lambda port: ask(f"http://{host}:{port}/ekiden/v1/openapi.json", token))


if __name__ == "__main__":
    main(*sys.argv[1:])
