"""An app that fails becomes a concern and an alert, which is muted. A receiver gets a test message."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

from checked import Api, until

APP = "/alerts/failing"


class Accepting(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


@contextmanager
def webhook(host: str) -> Iterator[str]:
    with HTTPServer((host, 0), Accepting) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield f"http://{host}:{server.server_port}/alerts"
        server.shutdown()


def walk(apps: Api, cluster: Api) -> None:
    # An alert takes 5 to 10 seconds to open, so the app comes first.
    apps("createApp", {"id": APP, "cmd": "echo no database; exit 3", "cpus": 0.01, "mem": 32}, as_role="operator")
    apps("createApp", {"id": "/alerts/huge", "cmd": "true", "cpus": 0.01, "mem": 100_000_000}, as_role="operator")
    tell_a_receiver(apps)

    until("both apps need attention", lambda: apps("listConcerns", app="/alerts").json["total"] >= 2)
    cluster("listConcerns")
    alert = until("an alert opens", lambda: apps("listAlerts", app=APP, state="open").json["alerts"])[0]["id"]
    apps("listAlerts", since_ms=0, limit=1)

    mutes = [
        apps("createMute", {"app": APP, "seconds": 60}),
        apps("createMute", {"alert": alert, "seconds": 60}),
        apps("createMute", {"host": "alerts-spare", "seconds": 60}, as_role="operator"),
    ]
    assert apps("getAlert", alert=alert).json["muted_until_ms"]
    assert len(apps("listMutes").json["mutes"]) >= len(mutes)
    apps("deleteMute", mute=mutes.pop().json["id"], as_role="operator")
    for mute in mutes:
        apps("deleteMute", mute=mute.json["id"])
    apps("deleteGroup", group="alerts", force=True)


def tell_a_receiver(apps: Api) -> None:
    with webhook(apps.host) as address:
        apps("putReceiver", {"address": address, "secret": "signs", "groups": ["/alerts"], "severity": "critical"})
        assert apps("testReceiver").json["is_delivered"]
        assert apps("listReceivers").json["receivers"]
        apps("deleteReceiver")
