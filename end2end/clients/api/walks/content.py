"""The store of images and files, and the machines that tie services."""

import hashlib
import io
import json
import platform
import tarfile
import tempfile

from checked import Api, Json, until

GROUP = "/walk-content"
APP = f"{GROUP}/web"
IMAGE = f"ekiden.invalid{APP}:1"


def walk(apps: Api, cluster: Api) -> None:
    page = b"<p>Hello"
    tree = upload(apps, "html", f"ekiden-files 1\nd 755 0 0 .\nf 644 0 0 index {len(page)} {digits(page)}\n", page)
    assert apps("getBlob", root=tree, blob=f"sha256:{digits(page)}").body == page
    image = push_image(apps)

    with tempfile.TemporaryDirectory() as folder:
        # Only an operator may mount a folder of the agent.
        apps("deployProject", {"group": {"apps": [writer(tree, folder)]}}, group=GROUP, as_role="operator")
        ask_about_writer(apps, tree)
        assert len(apps("listContent", group=GROUP).json["items"]) >= 2
        host = apps("getAppStatus", id=APP).json["instances"][0]["host"]
        apps("releaseMachine", {"host": host}, app=APP)
        apps("removeProject", group=GROUP, force=True, as_role="operator")
    apps("removeImage", root=image, name=IMAGE)


def digits(blob: bytes) -> str:
    return hashlib.sha256(blob).hexdigest()


def upload(apps: Api, name: str, root: str, *blobs: bytes) -> str:
    """Returns the digest of `root`."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for blob in (root.encode(), *blobs):
            member = tarfile.TarInfo(digits(blob))
            member.size = len(blob)
            tar.addfile(member, io.BytesIO(blob))
    digest = f"sha256:{digits(root.encode())}"
    claim = {"group": GROUP, "name": name, "is_pushed": name == IMAGE}
    while (answer := apps("claimContent", claim, root=digest)).status == 202:
        apps("uploadBlobs", archive.getvalue(), root=digest, group=GROUP, agent=answer.json["agent"])
    return digest


def push_image(apps: Api) -> str:
    def describe(kind: str, blob: bytes) -> Json:
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digits(blob)}", "size": len(blob)}

    empty_layer = bytes(1024)
    facts: Json = {
        "os": "linux",
        "architecture": "arm64" if platform.machine() == "aarch64" else "amd64",
        "config": {"Volumes": {"/data": {}}},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digits(empty_layer)}"]},
    }
    config = json.dumps(facts).encode()
    manifest = {
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": describe("config.v1+json", config),
        "layers": [describe("layer.v1.tar", empty_layer)],
    }
    return upload(apps, IMAGE, json.dumps(manifest), config, empty_layer)


def writer(tree: str, folder: str) -> Json:
    """An app that changes a file of its tree, and is tied to its machine by `folder`."""
    return {
        "id": APP,
        "cmd": "echo changed > /html/index; exec sleep 1000",
        "cpus": 0.01,
        "mem": 32,
        "taskKillGracePeriodSeconds": 0,
        "service": {"machine": {"stays": True}},
        "container": {
            "docker": {"image": "busybox"},
            "volumes": [
                {"containerPath": "/html", "hostPath": f"copy:html@{tree}", "mode": "RW"},
                {"containerPath": "/host", "hostPath": folder, "mode": "RW"},
            ],
        },
    }


def ask_about_writer(apps: Api, tree: str) -> None:
    apps("lookUpImage", {"app": APP, "image": "busybox", "pull": "never"})
    question = {"app": APP, "host_path": f"copy:html@{tree}"}
    until("the app runs", lambda: apps("getAppStatus", id=APP).json["row"]["tally"]["running"])
    until("the app has written", lambda: apps("compareFolder", question).json["written"])
