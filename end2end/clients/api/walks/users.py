"""A user's life, and the audit trail that records it."""

from checked import Api, until

UNREACHABLE = {"createSignInCode": "only a cluster without accounts has codes"}


def walk(apps: Api, cluster: Api) -> None:
    cluster("createUser")
    assert cluster("getUser", as_role="operator").json["groups"] == ["/shop"]
    cluster("setUserRole")
    assert "ann" in [user["name"] for user in cluster("listUsers").json["users"]]
    cluster("deleteUser")

    # A viewer may manage only the account of the same name.
    created = cluster("createUserToken", name="viewer").json
    assert cluster("getUser", name="viewer").json["expires_ms"]["ci"] == created["expires_ms"]
    cluster("getUser", name="operator", expect=403)
    cluster("deleteUserToken", name="viewer")
    cluster("setUserPassword", {"password": "not a secret", "old_password": "not a secret"}, name="viewer")

    for api in (apps, cluster):
        assert api("getCaller").json["role"] == "balancer"
        assert api("getCaller", as_role="deployer").json["groups"] == ["/"]
        api("createSignInCode", expect=409)

    until("the trail has the user", lambda: cluster("listAuditEntries", q="ann", user="operator").json["rows"])
    page = cluster("listAuditEntries", outcome="refused", since_ms=0, limit=1).json
    cluster("listAuditEntries", cursor=page["next"])
