#!/usr/bin/env python3
"""Uses the unmodified library `marathon` as scripts do: create, watch, inspect, scale, kill, roll back and delete
apps and groups.

    marathon_client.py http://HOST:8080

Every response is parsed by the library's own classes, which reject unknown members. Standard output is one JSON
object per line, each with the key `step`. The exit status is 0 if every step succeeded.
"""

import collections.abc
import json
import sys
import threading
import time

from marathon import MarathonApp, MarathonClient, MarathonHttpError
from marathon.models.group import MarathonGroup

# The library needs this alias, which Python 3.10 removed, to write nested objects.
collections.Iterable = collections.abc.Iterable

PATIENCE = 60


def say(step, **details):
    print(json.dumps({"step": step, **details}), flush=True)


class Events(threading.Thread):
    """Reads the event stream; an event that the library cannot read ends it."""

    def __init__(self, url):
        super().__init__(daemon=True)
        self.stream = MarathonClient(url).event_stream()
        self.types = []
        self.plans = []
        self.error = None

    def run(self):
        try:
            for event in self.stream:
                self.types.append(event.event_type)
                if getattr(event, "plan", None):
                    self.plans.append(event.plan)
        except Exception as error:  # whatever it is, the test must see it
            self.error = repr(error)


def until(what, probe):
    end = time.monotonic() + PATIENCE
    while time.monotonic() < end:
        found = probe()
        if found:
            return found
        time.sleep(0.1)
    raise TimeoutError(what)


def use_groups(client):
    """Creates, edits, scales, rolls back and deletes a nested group."""

    def app(name):
        return MarathonApp(id=name, cmd="sleep 1000", cpus=0.05, mem=16, instances=1)

    def settled():
        until("no deployment runs", lambda: not client.list_deployments())
        return {task.id: task.app_id for task in client.list_tasks()}

    version = client.create_group(MarathonGroup(id="site", groups=[
        MarathonGroup(id="front", dependencies=["../store"], apps=[app("web")]),
        MarathonGroup(id="store", apps=[app("db")]),
        MarathonGroup(id="vacant"),
    ]))["version"]
    first = settled()
    order = [task.app_id for task in sorted(client.list_tasks(), key=lambda task: task.staged_at)]
    client.update_group("/site", client.get_group("/site"))
    say("group created", order=order, untouched=settled() == first)

    client.scale_group("/site", 2)
    scaled = settled()

    # No agent has room for this upgrade, so it waits in the queue and locks the group.
    site = client.get_group("/site")
    site.groups[0].apps[0].cpus = 10000
    client.update_group("/site", site)
    waiting = [item.app.id for item in until("the upgrade waits", client.list_queue)]
    locked = None
    try:
        client.rollback_group("/site", version)
    except MarathonHttpError as error:
        locked = error.status_code
    client.rollback_group("/site", version, force=True)
    left = settled()
    say("group rolled back", tasks=[len(scaled), len(left)], kept=left.keys() <= scaled.keys(),
        waiting=waiting, locked=locked)

    client.delete_group("/site")
    say("group deleted", tasks=len(settled()), groups=[group.id for group in client.list_groups()])


def main():
    url = sys.argv[1]
    client = MarathonClient(url)
    events = Events(url)
    events.start()
    until("the stream is open", lambda: "event_stream_attached" in events.types or events.error)

    web = MarathonApp(cmd="sleep 1000", cpus=0.1, mem=16, instances=1)
    client.create_app("/shop/web", web)
    task = until("a task runs", lambda: [
        task for task in client.list_tasks("/shop/web") if task.state == "TASK_RUNNING"])[0]
    version = client.get_app("/shop/web").version
    say("running", task=task.id, versions=client.list_versions("/shop/web"))

    client.create_app("/shop/big", MarathonApp(cmd="sleep 1", cpus=10000, mem=16, instances=1))
    waiting = until("the large app waits", client.list_queue)
    say("queue", apps=[item.app.id for item in waiting], overdue=waiting[0].delay.overdue)
    say("deployments", apps=[app for one in client.list_deployments() for app in one.affected_apps])

    group = client.get_group("/shop")
    say("group", id=group.id, apps=sorted(app.id for app in group.apps))
    say("groups", ids=[group.id for group in client.list_groups()])

    client.scale_app("/shop/web", instances=2)
    until("two tasks run", lambda: client.get_app("/shop/web").tasks_running == 2)
    client.kill_given_tasks([task.id], scale=True)
    until("one is left", lambda: client.get_app("/shop/web").instances == 1)
    until("no deployment of it runs", lambda: not client.get_app("/shop/web").deployments)
    client.rollback_app("/shop/web", version)
    say("info", version=client.get_info().version, leader=client.get_leader())

    client.delete_app("/shop/big", force=True)
    client.delete_app("/shop/web", force=True)
    until("the apps are gone", lambda: not client.list_apps())
    use_groups(client)
    until("their end is told", lambda: events.error or events.types.count("app_terminated_event") == 4)
    say("events", types=sorted(set(events.types)), plans=len(events.plans), error=events.error)
    sys.exit(1 if events.error else 0)


if __name__ == "__main__":
    main()
