"""Projects, secrets, and the records of changes."""

from checked import Api, Json, until

GROUP = "/walk-projects"
SECRET = f"{GROUP}/password"
CONTAINER = {"docker": {"image": "busybox"}}
USES_SECRET: Json = {"env": {"PASSWORD": {"secret": "password"}}, "secrets": {"password": {"source": SECRET}}}
IDLE: Json = {"args": ["sleep", "1000"], "instances": 0, "container": CONTAINER}
PROJECT: Json = {
    "group": {
        "apps": [IDLE | USES_SECRET | {"id": "web"}],
        "pods": [
            {
                "id": "pod",
                "scaling": {"kind": "fixed", "instances": 0},
                "containers": [
                    {
                        "name": "main",
                        "resources": {"cpus": 0.1, "mem": 32},
                        "image": {"kind": "DOCKER", "id": "busybox"},
                    }
                ],
            }
        ],
    },
    "jobs": [{"id": "report", "task": USES_SECRET | {"cmd": "true", "container": CONTAINER}}],
    "secrets": {SECRET: "b25l"},
    "source": {"files": {"compose.yaml": "services: {}"}, "given": ["compose.yaml"], "profiles": ["all"]},
}


def plan_each_kind(apps: Api) -> None:
    job: Json = {"schedules": [{"cron": "0 3 * * *"}], "task": {"cmd": "true", "container": CONTAINER}}
    assert apps("planDeploy", IDLE, kind="app", id=f"{GROUP}/web", values=True).json["apps"][0]["diff"]
    pod = PROJECT["group"]["pods"][0] | {"id": f"{GROUP}/pod"}
    assert apps("planDeploy", pod, kind="pod", id=f"{GROUP}/pod").json["apps"]
    assert apps("planDeploy", job | {"id": f"{GROUP}/a"}, kind="job", id=f"{GROUP}/a").json["jobs"][0]["schedules"]
    assert apps("planDeploy", {"group": {}, "jobs": [job | {"id": "a"}]}, kind="group", id=GROUP).json["jobs"]
    assert apps("planDeploy", PROJECT, kind="project", id=GROUP).json["secrets"]


def walk(apps: Api, cluster: Api) -> None:
    plan_each_kind(apps)
    plan = apps("deployProject", PROJECT, group=GROUP, dryRun=True).json
    first = apps("deployProject", PROJECT, group=GROUP, revision=plan["revision"]).json["version"]
    assert apps("getProject", group=GROUP, version=first).json["source"]
    assert apps("getDeployed", group=GROUP).json["otherApps"] == [f"{GROUP}/web"]
    edits = {"members": {"web": {"mem": 64, "env": {"MODE": "fast"}}, "report": {"mem": 64}}}
    second = apps("editProject", edits, group=GROUP, force=True).json["version"]

    apps("setSecret", secret=SECRET, restart=True, force=True)
    assert apps("getSecret", secret=SECRET).json["jobs"]
    apps("setSecret", secret=f"{GROUP}/unused")
    assert apps("listSecrets").json["secrets"]
    apps("deleteSecret", secret=f"{GROUP}/unused")
    apps("rollBackSecret", secret=f"{GROUP}/unused")
    apps("deleteSecret", secret=f"{GROUP}/unused", forever=True)

    apps("getAllDefinitions")
    for member in (GROUP, f"{GROUP}/web", f"{GROUP}/pod"):
        apps("getDefinition", app=member)

    page = apps("listChanges", scope=GROUP, limit=1, max_apps=0).json
    assert apps("listChanges", scope=GROUP, cursor=page["next"]).json["changes"]
    assert apps("getChange", version=second, scope=GROUP).json["apps"][0]["diff"]
    assert apps("previewRollback", version=second, scope=GROUP, to="before").json["apps"]
    apps("rollBack", version=first, scope=GROUP, force=True)

    until("versions are recorded", lambda: apps("listPastVersions", app_id=f"{GROUP}/web", limit=2).json["rows"])
    until("deployments are recorded", lambda: apps("listPastDeployments", outcome="succeeded").json["rows"])

    apps("actOnProject", group=GROUP, action="stop", dryRun=True)
    apps("actOnProject", group=GROUP, action="restart", force=True)
    apps("removeProject", group=GROUP, dryRun=True)
    apps("removeProject", group=GROUP, force=True)
