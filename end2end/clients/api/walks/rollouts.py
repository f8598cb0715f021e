"""A canary upgrade of an app that scales itself, and what the status and the files of its tasks show."""

import urllib.parse

from checked import Api, Json, until

GROUP = "/walk-rollouts"
APP = f"{GROUP}/web"
DEFINITION: Json = {
    "id": APP,
    "cmd": "echo hello; exec sleep 1000",
    "cpus": 0.01,
    "mem": 32,
    "labels": {"team": "walk"},
    "autoscale": {"min": 1, "max": 2, "cpuPercent": 10000},
    "taskKillGracePeriodSeconds": 0,
    "container": {"docker": {"image": "busybox"}},
}


def walk(apps: Api, cluster: Api) -> None:
    apps("deployProject", {"group": {"apps": [DEFINITION]}}, group=GROUP)
    until("the app runs", lambda: apps("getAppStatus", id=APP).json["row"]["status"] == "running")
    assert apps("listAppStatus", group=GROUP, status=["running"], label=["team:walk"]).json["page"]["rows"]
    assert apps("listAppStatus", group="/").json["groups"]
    assert apps("listAutoscaling", scope=GROUP).json["apps"]
    download(apps)
    try_changes(apps)
    upgrade(apps)
    apps("removeProject", group=GROUP, force=True)


def download(apps: Api) -> None:
    instance = apps("getAppStatus", id=APP).json["instances"][0]
    location = apps("locateTaskFile", task=instance["task"], file="stdout").headers["Location"]
    file = {"agent": instance["agent"], "path": urllib.parse.unquote(location.partition("?path=")[2])}
    until("the task has written", lambda: b"hello" in apps("downloadSandboxFile", **file).body)
    apps("downloadSandboxFile", headers={"Range": "bytes=-2"}, expect=206, **file)


def try_changes(apps: Api) -> None:
    apps("reviewChange")
    assert apps("reviewChange", {"mem": 64}, id=APP).json["running"]
    apps("fitChange")
    assert apps("fitChange", {"mem": 1e9}, id=[APP]).json["short"] == 1
    assert apps("fitChange", {"instances": 0, "args": ["true"], "cmd": "true"}, id=[APP]).json["refusal"]
    assert apps("fitChange", as_role="deployer").json["beyond"]


def upgrade(apps: Api) -> None:
    apps("setStrategy", {"upgrade": {"type": "blue_green"}}, app=APP)
    apps("setStrategy", {"upgrade": {"type": "canary", "steps": [{"share": 0.5}]}, "drain_seconds": 0}, app=APP)
    assert apps("getStrategy", app=APP).json["upgrade"]["type"] == "canary"
    deployment = apps("editProject", {"members": {"web": {"mem": 48}}}, group=GROUP).json["deploymentId"]

    def is_holding() -> bool:
        return [it["phase"] for it in apps("getRollout", deployment=deployment).json["stages"]] == ["holding"]

    apps("pauseDeployment", deployment=deployment)
    assert apps("listRollouts").json["deployments"]
    assert apps("previewDeploymentRollback", deployment=deployment).json["restored"] == [APP]
    apps("resumeDeployment", deployment=deployment)
    until("the canary waits for its promotion", is_holding)
    apps("promoteDeployment", deployment=deployment)
    apps("resetStrategy", app=APP)
