"""Windows for machines that have no agent, and a drain that is cancelled."""

from checked import Api, until

# A drain moves the instances of other walks.
LAST = True


def walk(apps: Api, cluster: Api) -> None:
    cluster("setMaintenanceSchedule")
    cluster("addMaintenanceWindow")
    cluster("startMaintenance")
    assert len(cluster("getMaintenanceSchedule").json["windows"]) >= 1
    status = cluster("getMaintenanceStatus").json
    assert status["draining_machines"] and status["down_machines"]
    assert cluster("getRegistry").json["schedules"]
    cluster("stopMaintenance")
    cluster("cancelMaintenance")
    assert not cluster("getMaintenanceSchedule").json

    agent = {"agent_id": {"value": cluster("listAgents").json["agents"][-1]["id"]}}
    cluster("callOperatorApi", {"type": "DRAIN_AGENT", "drain_agent": agent}, as_role="operator")
    until("the drain shows", lambda: any("drain_info" in it for it in cluster("listSlaves").json["slaves"]))
    cluster("cancelDrain", agent)
    until("the agent is back", lambda: cluster("listAgents").json["agents"][-1]["state"] == "active")
