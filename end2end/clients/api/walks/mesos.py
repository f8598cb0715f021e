"""A running task as Mesos shows it, with its output and a session in it; a framework; roles and reservations."""

import json

from checked import Api, Json, until

APP = "/mesos/talker"
ROLE = "spark"
WEBSOCKET = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
}


def walk(apps: Api, cluster: Api) -> None:
    apps(
        "createApp",
        {
            "id": APP,
            "cmd": "echo one; echo two >&2; printf three; sleep 600",
            # A deployer may open a session only in a container.
            "container": {"type": "DOCKER", "docker": {"image": "busybox"}},
            "cpus": 0.01,
            "mem": 32,
            "resourceLimits": {"cpus": "unlimited", "mem": 64},
            "labels": {"team": "shop"},
            "healthChecks": [{"protocol": "COMMAND", "command": {"value": "true"}, "delaySeconds": 0}],
        },
    )
    task = until("the task runs", lambda: running_task(cluster))
    read_logs(apps)
    open_sessions(apps, cluster, task)
    come_and_go_as_a_framework(cluster)
    share(cluster)
    reserve(cluster, task["slave_id"])
    for operation in ("getState", "getStateSummary", "listSlaves", "listFrameworks", "callOperatorApi"):
        cluster(operation)
    apps("deleteGroup", group="mesos", force=True)
    until("the task's end is recorded", lambda: cluster("listEndedTasks", task_id=task["id"]).json["rows"])


def running_task(cluster: Api) -> Json:
    tasks = cluster("listMesosTasks", limit=-1, order="asc").json["tasks"]
    return next((it for it in tasks if it["id"].startswith("mesos_talker.") and it["state"] == "TASK_RUNNING"), None)


def read_logs(apps: Api) -> None:
    until("the output is there", lambda: apps("getLogs", app=APP, q="three").json["lines"])
    assert apps("getLogs", app=APP, since="deployment", limit=1).json["older"]
    assert b"two" in apps("getLogs", app=APP, stream="stderr", format="text").body
    apps("getLogs", app=APP, follow=True)


def open_sessions(apps: Api, cluster: Api, task: Json) -> None:
    apps("openTerminal", headers=WEBSOCKET, expect=101)
    parent = task["statuses"][-1]["container_status"]["container_id"]
    session = {"container_id": {"value": "walk", "parent": parent}, "command": {"value": "true"}}
    call = {"type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": session}
    cluster("callAgentApi", call, agent=task["slave_id"], is_endless=True)


def come_and_go_as_a_framework(cluster: Api) -> None:
    # The timeout keeps the framework after its stream has been closed.
    info = {"user": "nobody", "name": "walk", "failover_timeout": 600}
    cluster("callSchedulerApi", {"type": "SUBSCRIBE", "subscribe": {"framework_info": info}}, is_endless=True)
    found = until(
        "the framework is listed",
        lambda: [it["id"] for it in cluster("listFrameworks").json["frameworks"] if it["name"] == "walk"],
    )
    cluster("tearDownFramework", {"frameworkId": found[0]})


def share(cluster: Api) -> None:
    cluster("setWeights")
    cluster("setQuota")
    assert cluster("listWeights").json
    assert cluster("listQuotas").json["configs"]
    assert ROLE in [it["name"] for it in cluster("listRoles").json["roles"]]
    cluster("deleteQuota")
    cluster("setWeights", [{"role": ROLE, "weight": 1}])


def reserve(cluster: Api, agent: str) -> None:
    def reserved() -> Json:
        return cluster("listSlaves", slave_id=agent).json["slaves"][0]["reserved_resources_full"].get(ROLE, [])

    reservation = {"type": "DYNAMIC", "role": ROLE, "principal": "operator"}
    disk = {"name": "disk", "type": "SCALAR", "scalar": {"value": 64}, "reservations": [reservation]}
    persistence = {"id": "walk", "principal": "operator"}
    volume = disk | {"disk": {"persistence": persistence, "volume": {"container_path": "data", "mode": "RW"}}}
    resources = {"slaveId": agent, "resources": json.dumps([disk])}
    volumes = {"slaveId": agent, "volumes": json.dumps([volume])}

    cluster("reserveResources", resources)
    until("the disk is reserved", reserved)
    cluster("createMesosVolumes", volumes)
    until("the volume exists", lambda: "disk" in reserved()[0])
    cluster("destroyMesosVolumes", volumes)
    until("the volume is gone", lambda: "disk" not in reserved()[0])
    cluster("unreserveResources", resources)
    until("the reservation is gone", lambda: not reserved())
