"""What a master says about itself, and a second master that is invited but never started."""

import socket

from checked import Api, until

NO_LOG_FILE = "a master serves a file only with --log_dir"
UNREACHABLE = {"browseMasterFiles": NO_LOG_FILE, "readMasterFile": NO_LOG_FILE, "downloadMasterFile": NO_LOG_FILE}


def walk(apps: Api, cluster: Api) -> None:
    for operation in (
        "getMasterHealth",
        "getEkidenVersion",
        "getMesosVersion",
        "getMasterFlags",
        "getMasterMetrics",
        "scrapeMaster",
        "getSystemStats",
        "getMasterLogLevel",
        "listMasterFiles",
        "getMasterHelp",
        "getMasterHelpTopic",
        "redirectToLeader",
    ):
        cluster(operation)
    cluster("getMasterHelp", format="json")
    cluster("setMasterLogLevel", level=0, duration="1secs")
    for operation in UNREACHABLE:
        cluster(operation, expect=404)
    assert cluster("getMesosLeader").json["is_here"]
    assert apps("locateMasters", known="another").json == cluster("locateMasters").json
    invite(cluster)


def invite(cluster: Api) -> None:
    def addresses() -> list[str]:
        return [it["address"] for it in cluster("listMembers").json["members"]]

    # The ports are bound but do not listen, so the leader's calls reach no other program.
    with socket.socket() as first, socket.socket() as second:
        first.bind((cluster.host, 0))
        second.bind((cluster.host, 0))
        old, new = (f"{cluster.host}:{it.getsockname()[1]}" for it in (first, second))
        cluster("addMember", {"id": 4, "address": old})
        until("the master is invited", lambda: old in addresses())
        cluster("replaceMember")
        cluster("moveMember", {"address": new})
        until("the master has moved", lambda: new in addresses())
        cluster("removeMember")
        until("the master is gone", lambda: new not in addresses())
