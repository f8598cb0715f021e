"""Apps, their tasks and versions, their deployments and the launch queue."""

from checked import Api, Json, until

APP = "walk-apps/web"
SERVE = "exec python3 -m http.server $PORT0"
SMALL = {"cpus": 0.01, "mem": 64}
OFTEN = {"intervalSeconds": 1, "timeoutSeconds": 5}
WEB = SMALL | {
    "id": f"/{APP}",
    "cmd": SERVE,
    "env": {"MODE": "fast"},
    "labels": {"team": "walk"},
    "resourceLimits": {"cpus": "unlimited", "mem": 128},
    "constraints": [["hostname", "LIKE", ".*"]],
    "portDefinitions": [{"port": 0, "name": "http", "labels": {"kind": "web"}}],
    "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 2, "timeoutSeconds": 1}],
    "check": OFTEN | {"tcp": {"portIndex": 0}, "delaySeconds": 0},
    "taskKillGracePeriodSeconds": 1,
}
# The first app never runs, and the second never becomes ready.
RARE = {
    "id": "/walk-apps/rare",
    "instances": 0,
    "args": ["sleep", "1000"],
    "user": "nobody",
    "container": {
        "docker": {"image": "busybox", "parameters": [{"key": "hostname", "value": "rare"}]},
        "portMappings": [{"containerPort": 80, "name": "http"}],
        "volumes": [{"containerPath": "data", "mode": "RW", "persistent": {"size": 1}}],
    },
    "networks": [{"mode": "container/bridge"}],
    "fetch": [{"uri": "https://files.example/work.tgz", "destPath": "work.tgz"}],
    "healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}}],
    "acceptedResourceRoles": ["*"],
}
UNREADY = SMALL | {
    "id": "/walk-apps/unready",
    "cmd": SERVE,
    "portDefinitions": [{"name": "http-api"}],
    "readinessChecks": [{"path": "/missing", "intervalSeconds": 2, "timeoutSeconds": 1, "preserveLastResponse": True}],
}


def walk(apps: Api, cluster: Api) -> None:
    compare_members(apps, apps("getSchema", schema="app").json, {"$ref": "#/components/schemas/AppDefinition"}, "app")
    # Only an operator may define a command outside Docker.
    apps("createApp", WEB, as_role="operator")
    apps("createApp", RARE)
    waiting = begin_what_cannot_end(apps)
    read(apps)
    cancel(apps, waiting)
    change(apps)
    kill(apps)
    apps("deleteApp", app=APP)
    apps("deleteGroup", group="walk-apps", force=True)
    until("the apps are gone", lambda: not deployments(apps))


def compare_members(apps: Api, parsed: Json, described: Json, path: str) -> None:
    """The server's own tests compare the schema `parsed` with the parser, so a new member cannot be forgotten here."""
    described = apps.description.resolve(described)
    described = apps.description.resolve(described.get("oneOf", [described])[0])
    if "items" in parsed:
        compare_members(apps, parsed["items"], described["items"], path)
    for name, member in parsed.get("properties", {}).items():
        if not member.get("description", "").startswith("Not supported"):
            assert name in described["properties"], f"{path}.{name} is not described"
            compare_members(apps, member, described["properties"][name], f"{path}.{name}")


def deployments(apps: Api) -> list[Json]:
    return [it for it in apps("listDeployments").json if "/walk-apps/" in "".join(it["affectedApps"])]


def running(apps: Api) -> list[str]:
    return [it["id"] for it in apps("listAppTasks", app=APP).json["tasks"] if it["state"] == "TASK_RUNNING"]


def begin_what_cannot_end(apps: Api) -> list[str]:
    """Returns the ids of the deployments."""
    huge = {"id": "/walk-apps/huge", "cmd": "true", "mem": 1_000_000_000}
    failing = SMALL | {"id": "/walk-apps/failing", "cmd": "exit 3", "backoffSeconds": 300}
    apps("putApp", failing, app="walk-apps/failing", expect=201, as_role="operator")
    return [apps("putApps", [it], as_role="operator").json["deploymentId"] for it in (huge, UNREADY)]


def read(apps: Api) -> None:
    def tasks() -> list[Json]:
        return list(apps("getApp", app=APP, embed=["apps.taskStats"]).json["app"]["tasks"])

    def is_offered() -> bool:
        return any(it["lastUnusedOffers"] for it in apps("getLaunchQueue", embed="lastUnusedOffers").json["queue"])

    def readiness() -> list[Json]:
        app = apps("getApp", app="walk-apps/unready", embed=["apps.readiness"]).json["app"]
        return [it for it in app["readinessCheckResults"] if "lastResponse" in it]

    until("the checks have results", lambda: any(it["healthCheckResults"] and "checkResult" in it for it in tasks()))
    until("an offer is too small", is_offered)
    until("the readiness check has a result", readiness)
    until("a task has failed", lambda: "lastTaskFailure" in apps("getApp", app="walk-apps/failing").json["app"])
    assert len(apps("listApps", id="walk-apps", cmd="http", label="team==walk", embed=["apps.tasks"]).json["apps"]) == 1
    assert apps("listAppsBelow", group="walk-apps").json["*"]
    assert apps("listTasksBelow", group="walk-apps").json["tasks"]
    assert apps("listAllAppTasks", status=["running"]).json["tasks"]
    assert b"walk-apps_web" in apps("listAllAppTasks", headers={"Accept": "text/plain"}).body
    assert deployments(apps)


def cancel(apps: Api, waiting: list[str]) -> None:
    apps("resetLaunchDelay", app="walk-apps/failing")
    apps("deleteApp", app="walk-apps/failing")
    apps("cancelDeployment", deployment=waiting[0])
    apps("cancelDeployment", deployment=waiting[1], force=True, expect=202)


def change(apps: Api) -> None:
    apps("putApps", [RARE | {"cpus": 0.5}], force=True)
    apps("putApp", {"mem": 64}, app="walk-apps/rare", force=True)
    apps("patchApp", app="walk-apps/rare", force=True)
    apps("getApp", app="walk-apps/rare")
    apps("patchApp", {"healthChecks": []}, app=APP, force=True, as_role="operator")
    apps("restartApp", app=APP, force=True)
    apps("patchApps", [{"id": f"/{APP}", "instances": 3}], force=True)
    versions = apps("listAppVersions", app=APP).json["versions"]
    apps("getAppVersion", app=APP, version=versions[-1])
    until("the app is scaled", lambda: not deployments(apps))


def kill(apps: Api) -> None:
    first, second, _ = until("three tasks run", lambda: found if len(found := running(apps)) == 3 else None)
    assert apps("killAppTask", app=APP, task=first).json["task"]
    assert apps("killTasks", {"ids": [second]}, scale=True).json["deploymentId"]
    assert apps("killAppTasks", app=APP, force=True).json["tasks"]
