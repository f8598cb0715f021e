"""Groups and their versions. What would change the whole root group is only tried with `dryRun`."""

from checked import Api, until

UNREACHABLE = {"patchRootGroup": "only top-level groups have `enforceRole`"}

GROUP = "walk-groups"
IDLE = {
    "id": "idle",
    "instances": 0,
    "container": {"docker": {"image": "busybox"}},
    "networks": [{"mode": "container/bridge"}],
}
POD = {
    "id": "pod",
    "scaling": {"instances": 0},
    "containers": [{"name": "main", "resources": {}, "image": {"id": "busybox"}}],
    "networks": [{"mode": "container/bridge"}],
}


def walk(apps: Api, cluster: Api) -> None:
    contents = {"apps": [IDLE], "pods": [POD], "groups": [{"id": "inner", "dependencies": ["../idle"]}]}
    assert apps("createGroup", contents | {"id": GROUP}, dryRun=True).json["steps"]
    version = apps("createGroup", contents | {"id": GROUP}).json["version"]
    apps("createSubgroup", {"id": "more", "apps": [IDLE]}, group=GROUP, force=True)
    apps("putGroup", group=GROUP, force=True)
    assert apps("getGroup", group=GROUP).json["pods"]
    apps("getGroup", group=GROUP, embed=["group.groups", "group.apps", "group.apps.counts", "group.apps.tasks"])
    assert apps("listGroupApps", group=GROUP).json
    assert version in apps("listGroupVersions", group=GROUP).json
    apps("getGroupVersion", group=GROUP, version=version)
    apps("restoreGroup", group=GROUP, version=version, force=True)
    until("the group is restored", lambda: not is_deploying(apps))
    apps("patchGroup", group=GROUP)
    walk_root(apps)
    apps("deleteGroup", group=GROUP, force=True)
    until("the group is gone", lambda: not is_deploying(apps))


def is_deploying(apps: Api) -> bool:
    return any(GROUP in "".join(it["affectedApps"] + it["affectedPods"]) for it in apps("listDeployments").json)


def walk_root(apps: Api) -> None:
    apps("createApp", IDLE | {"id": f"{GROUP}-top"})
    version = apps("getRootGroup").json["version"]
    assert apps("listRootGroupApps").json
    assert version in apps("listRootGroupVersions").json
    apps("getRootGroupVersion", version=version)
    apps("restoreRootGroup", version=version, dryRun=True)
    apps("putRootGroup", dryRun=True)
    assert apps("deleteRootGroup", dryRun=True).json["steps"]
    apps("patchRootGroup", expect=422)
    apps("deleteApp", app=f"{GROUP}-top")
