"""Pods, their versions and their instances."""

from checked import Api, Json, until

POD = "walk-pods/site"
SMALL = {"cpus": 0.01, "mem": 64}
OFTEN = {"intervalSeconds": 2, "timeoutSeconds": 1, "delaySeconds": 0}
WEB = {
    "name": "web",
    "resources": SMALL,
    "exec": {"command": {"shell": "exec python3 -m http.server $ENDPOINT_HTTP"}},
    "endpoints": [{"name": "http", "hostPort": 0}],
    "volumeMounts": [{"name": "shared", "mountPath": "shared"}],
    "labels": {"part": "front"},
    "lifecycle": {"killGracePeriodSeconds": 0.5},
}
CHECKED = {
    "healthCheck": OFTEN | {"exec": {"command": {"shell": "true"}}},
    "check": OFTEN | {"tcp": {"endpoint": "http"}},
}
SITE = {
    "id": f"/{POD}",
    "environment": {"MODE": "fast"},
    "volumes": [{"name": "shared"}],
    "scaling": {"kind": "fixed", "instances": 2},
    "scheduling": {"placement": {"constraints": [{"fieldName": "hostname", "operator": "LIKE", "value": ".*"}]}},
    "containers": [WEB | CHECKED],
}
IDLE = {
    "id": "/walk-pods/idle",
    "scaling": {"instances": 0},
    "networks": [{"mode": "container/bridge"}],
    "containers": [{"name": "main", "resources": SMALL, "image": {"id": "busybox"}}],
}
FAILING = {
    "scheduling": {"backoff": {"backoff": 300}},
    "containers": [{"name": "main", "resources": SMALL, "exec": {"command": {"argv": ["false"]}}}],
}


def walk(apps: Api, cluster: Api) -> None:
    def status(pod: str) -> Json:
        return apps("getPodStatus", pod=pod).json

    apps("createPod", IDLE)
    apps("putPod", IDLE | {"labels": {"team": "walk"}}, pod="walk-pods/idle", force=True)
    # Only an operator may define a command outside a container.
    apps("createPod", SITE, as_role="operator")
    apps("putPod", FAILING, pod="walk-pods/failing", as_role="operator")
    until("the pod is stable", lambda: status(POD)["status"] == "STABLE")
    until("a pod has failed", lambda: status("walk-pods/failing")["terminationHistory"])
    until("that pod waits", lambda: any("pod" in it for it in apps("getLaunchQueue").json["queue"]))
    assert apps("listPods").json
    assert apps("listPodStatuses").json
    apps("getPod", pod=POD)
    apps("getPodVersion", pod=POD, version=apps("listPodVersions", pod=POD).json[0])

    first, second = (it["id"] for it in status(POD)["instances"])
    apps("killPodInstance", pod=POD, instance=first)
    assert apps("killPodInstances", [second], pod=POD).json
    apps("restartPod", pod=POD, force=True)
    apps("scalePod", pod=POD, force=True)
    apps("deletePod", pod=POD, force=True)
    apps("deleteGroup", group="walk-pods", force=True)
    until("the pods are gone", lambda: all("/walk-pods/" not in it["id"] for it in apps("listPodStatuses").json))
