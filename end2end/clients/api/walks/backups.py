"""The masters' data, as a download and in a repository in a folder."""

import tempfile

from checked import Api


def walk(apps: Api, cluster: Api) -> None:
    assert cluster("downloadBackup").body
    cluster("getOffsite", expect=404)
    with tempfile.TemporaryDirectory() as folder:
        key = cluster("setOffsite", {"location": folder, "every_seconds": 3600}).json["recovery_key"]
        assert cluster("fetchRecoveryKey").json["recovery_key"] == key
        cluster("backUpOffsite")
        cluster("confirmRestore")
        assert cluster("getOffsite").json["problem"] is None
        cluster("deleteOffsite")
