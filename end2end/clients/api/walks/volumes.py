"""Volumes, their snapshots and their protection."""

import io
import tarfile

from checked import Api, Json, until

UNREACHABLE = {"acceptVolume": "only a disk that has gone back to an earlier state has data to accept"}

GROUP = "/walk-volumes"
DATA, COPY, GIFT = f"{GROUP}/data", f"{GROUP}/copy", f"{GROUP}/gift"
APP = f"{GROUP}/db"
DEFINITION = {
    "id": APP,
    "args": ["sleep", "1000"],
    "cpus": 0.01,
    "mem": 32,
    "taskKillGracePeriodSeconds": 0,
    "container": {
        "docker": {"image": "busybox"},
        "volumes": [{"containerPath": "own", "mode": "RW", "persistent": {"size": 1}}],
    },
}


def walk(apps: Api, cluster: Api) -> None:
    apps("deployProject", {"group": {"apps": [DEFINITION]}}, group=GROUP)
    apps("putVolume", {"size": 8}, volume=DATA)
    until("the volume exists on an agent", lambda: named(apps, DATA)["state"] == "suspended")
    fill(apps)
    protect(apps)
    copy(apps)
    give_up(apps)

    apps("removeProject", group=GROUP, volumes=True, force=True)
    until("all volumes are kept", lambda: all(it["state"] in ("kept", "deleting") for it in volumes(apps)))
    for volume in volumes(apps):
        if volume["state"] == "kept":
            apps("deleteVolume", volume=volume["id"], as_role="operator")


def volumes(apps: Api) -> Json:
    return apps("listVolumes", app=GROUP).json["volumes"]


def named(apps: Api, path: str) -> Json:
    return next(it for it in volumes(apps) if it.get("path") == path and it["state"] != "kept")


def await_rest(apps: Api, path: str) -> None:
    def is_at_rest() -> bool:
        copies = named(apps, path)["copies"]
        return not (copies["is_taking"] or copies["is_checking"] or copies["transfer"])

    until(f"nothing is under way for {path}", is_at_rest)


def fill(apps: Api) -> None:
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(tarfile.TarInfo("mark"))
    apps("importVolume", archive.getvalue(), volume=DATA)
    with tarfile.open(fileobj=io.BytesIO(apps("exportVolume", volume=DATA).body)) as tar:
        assert any(name.endswith("mark") for name in tar.getnames())
    apps("acceptVolume", volume=DATA, expect=409)


def protect(apps: Api) -> None:
    apps("setDefaultProtection")
    assert apps("getDefaultProtection").json["every_seconds"]
    apps("removeDefaultProtection")

    apps("setAppProtection", {"restore_after_seconds": 60, "max_loss_seconds": 600}, app=APP)
    assert apps("getAppProtection", app=APP).json["max_loss_seconds"] == 600
    apps("removeAppProtection", app=APP)

    apps("setVolumeProtection", {"max_pause_seconds": 20}, volume=DATA)
    assert apps("getVolumeProtection", volume=DATA).json["max_pause_seconds"] == 20
    apps("removeVolumeProtection", volume=DATA)


def copy(apps: Api) -> None:
    apps("takeSnapshot", volume=DATA)
    until("there is a snapshot", lambda: apps("listSnapshots", volume=DATA).json["snapshots"])
    await_rest(apps, DATA)
    apps("revealSnapshotKey", volume=DATA)
    apps("restoreVolume", {"to": COPY}, volume=DATA)
    until("the copy exists", lambda: any(it.get("path") == COPY for it in volumes(apps)))
    await_rest(apps, DATA)

    # No agent has this name, so the move cannot end before it is cancelled.
    apps("moveVolume", {"host": "nowhere"}, volume=DATA)
    assert named(apps, DATA)["copies"]["transfer"]
    apps("cancelVolumeTransfer", volume=DATA)
    await_rest(apps, DATA)
    apps("verifySnapshots", volume=DATA)


def give_up(apps: Api) -> None:
    kept = named(apps, COPY)["id"]
    apps("deleteVolume", volume=COPY)
    apps("giveVolume", {"app": GIFT}, volume=kept)

    own = until("the app runs", lambda: [it for it in volumes(apps) if it["state"] == "in_use"])
    apps("wipeVolume", volume=own[0]["id"])
