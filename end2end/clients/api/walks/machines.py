"""Tokens for joining, and the routes between Ekiden's own processes."""

from checked import Api

NOT_JOINED = "no machine of a local cluster has joined with a token"
NOT_SEALED = "only `ekiden join` can seal the request"
UNREACHABLE = {
    "removeMachine": NOT_JOINED,
    "getNode": NOT_JOINED,
    "renewNode": NOT_JOINED,
    "removeNode": NOT_JOINED,
    "getJoinTerms": NOT_SEALED,
    "joinCluster": NOT_SEALED,
    "admitSession": "only agents have the pass",
    "adoptRevocations": "only agents have the pass",
    "sendLibprocessMessage": "the sender must be a driver, to which the master can connect",
}


def walk(apps: Api, cluster: Api) -> None:
    token = cluster("createJoinToken").json["id"]
    assert token in [it["id"] for it in cluster("listJoinTokens").json["tokens"]]
    for operation in ("getJoinTerms", "joinCluster"):
        cluster(operation, {"token": token, "sealed": ""}, expect=403)
    cluster("deleteJoinToken", id=token)

    cluster("listMachines")
    cluster("removeMachine", expect=404)
    for operation in ("getNode", "renewNode", "removeNode"):
        cluster(operation, expect=401)

    cluster("followDirectory")
    cluster("openAgentLink", headers={"Connection": "Upgrade", "Upgrade": "ekiden-agent-link/1"}, expect=101)
    assert "Denied" in cluster("checkCaller").json
    cluster("adoptRevocations", expect=401)
    cluster("admitSession", expect=503)
    cluster("sendLibprocessMessage", expect=400)
