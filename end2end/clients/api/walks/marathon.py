"""What Marathon says about itself, and its events. The masters need `MARATHON_EVENT_SUBSCRIBER=http_callback`."""

import socket

from checked import Api


def walk(apps: Api, cluster: Api) -> None:
    for operation in (
        "ping",
        "getMarathonHelp",
        "getMarathonInfo",
        "getMarathonLeader",
        "listPlugins",
        "listLogLevels",
    ):
        apps(operation)
    apps("ping", headers={"Accept": "application/json"})
    for name in apps("listSchemas").json:
        apps("getSchema", schema=name)
    apps("getMarathonMetrics")
    apps("scrapeMarathon")
    apps("setLogLevel", {"logger": "mesosphere.marathon", "level": "info", "durationSeconds": 1})
    apps("streamEvents", event_type=["deployment_success"])

    with socket.create_server((apps.host, 0)) as listener:
        url = f"http://{apps.host}:{listener.getsockname()[1]}/events"
        apps("addWebhook", callbackUrl=url)
        assert url in apps("listWebhooks").json["callbackUrls"]
        apps("removeWebhook", callbackUrl=url)
