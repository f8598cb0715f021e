"""A balancer and a name server report to their ports, and are forgotten."""

from checked import Api, Json, until

NAME = "consumers-spare:9090"
TRAFFIC = {"per_minute": 60, "requests": 300, "errors": 1, "total_ms": 900}
BALANCER = {
    "ips": [],
    "groups": ["consumers"],
    "http_port": 80,
    "https_port": 443,
    "allows_raw_labels": False,
    "closed": [],
    "refused": [],
    "published": {"8000": True},
    "upgrades": [{"app": "/consumers/web", "version": "2026-12-24T18:00:00.000Z", "old": TRAFFIC, "new": TRAFFIC}],
    "in_flight": {"/consumers/web": 1500},
    "abilities": {"has_http": True},
    "totals": {"/consumers/web": [[300, 1, 900], [0, 0]]},
}


def walk(apps: Api, cluster: Api) -> None:
    come_and_go(apps, "balancer", {"balancer": BALANCER})
    come_and_go(cluster, "name_server", {"problem": "port 53 is taken"})


def come_and_go(api: Api, kind: str, report: Json) -> None:
    def is_listed() -> bool:
        return NAME in [it["name"] for it in api("listConsumers").json["consumers"]]

    api("reportConsumer", report, kind=kind, name=NAME)
    until(f"the {kind} is listed", is_listed)
    api("forgetConsumer", kind=kind, name=NAME)
    until(f"the {kind} is forgotten", lambda: not is_listed())
