#!/usr/bin/env python3
"""Receives events by webhook with the unmodified library `marathon`, across a change of leadership.

    marathon_webhooks.py http://HOST:8080

Standard output is one JSON object per line, each with the key `step`.
"""

import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

from marathon import MarathonApp, MarathonClient
from marathon.models.events import EventFactory

events = []


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        events.append(json.loads(body))
        self.send_response(204)
        self.end_headers()


def say(step, **details):
    print(json.dumps({"step": step, **details}), flush=True)


def received(event_type, version=None):
    end = time.monotonic() + 30
    while time.monotonic() < end:
        for event in events:
            if event["eventType"] == event_type and (not version or event["plan"]["version"] == version):
                return event
        time.sleep(0.02)
    raise TimeoutError(f"{event_type} in {events}")


def instances(tree):
    return [MarathonApp.from_json(app).instances for app in tree.apps]


def main():
    server = HTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}/events"
    client = MarathonClient(sys.argv[1])
    client.create_event_subscription(url)
    assert EventFactory().process(received("subscribe_event")).callback_url == url

    client.create_app("/web", MarathonApp(cmd="sleep 1000", cpus=0.1, mem=16, instances=1))
    received("deployment_success")
    say("counters", **{name: one["count"] for name, one in client.get_metrics()["counters"].items()})

    client.delete_leader()
    received("scheduler_reregistered_event")
    assert client.list_event_subscriptions() == [url]
    version = client.scale_app("/web", instances=0, force=True)["version"]
    plan = EventFactory().process(received("deployment_info", version)).plan
    say("plan", instances=[instances(plan.original), instances(plan.target)])

    client.delete_event_subscription(url)
    assert client.list_event_subscriptions() == []


if __name__ == "__main__":
    main()
