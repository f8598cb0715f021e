#!/usr/bin/env python3
"""A checkpointing framework based on the unmodified library pymesos. It does what its standard input says.

    pymesos_scheduler.py HOST:PORT

Input and output are one JSON object per line. Every `data` is plain text, not base64. The orders are:

    {"order": "launch", "tasks": [<TaskInfo with an executor, without agent_id>]}
    {"order": "kill", "task": "..."}
    {"order": "message", "agent": "...", "executor": "...", "data": "..."}
    {"order": "shutdown", "agent": "...", "executor": "..."}

The events are:

    {"event": "registered", "framework": "..."}
    {"event": "update", "task": "...", "state": "...", "data": "...", "status": {<the TaskStatus as it came>}}
    {"event": "message", "agent": "...", "executor": "...", "data": "..."}
    {"event": "failure", "agent": "...", "executor": "...", "status": 0}
    {"event": "error", "message": "..."}

The framework is torn down when the input ends.
"""

import json
import logging
import sys
import threading
from typing import Any

from pymesos import MesosSchedulerDriver, Scheduler, decode_data, encode_data

Json = dict[str, Any]


def say(event: str, **details: object) -> None:
    print(json.dumps({"event": event, **details}), flush=True)


def text(data: str) -> str:
    return decode_data(data).decode()


def thousandths(resources: list[Json], name: str) -> int:
    return sum(round(resource["scalar"]["value"] * 1000) for resource in resources if resource["name"] == name)


def fits(tasks: list[Json], offer: Json) -> bool:
    """Whether the offer has room for the tasks, and for their common executor unless that is running."""
    needed = [resource for task in tasks for resource in task["resources"]]
    executor = tasks[0]["executor"]
    if executor["executor_id"] not in offer.get("executor_ids", []):
        needed += executor["resources"]
    return all(thousandths(needed, name) <= thousandths(offer["resources"], name) for name in ["cpus", "mem"])


class Obedient(Scheduler):
    """All methods but `obey` run on the library's own thread."""

    def __init__(self) -> None:
        # Keeps an offer from being declined for good just after offers have been revived.
        self.lock = threading.Lock()
        self.waiting: list[Json] = []

    def obey(self, driver: MesosSchedulerDriver, order: Json) -> None:
        match order:
            case {"order": "launch", "tasks": tasks}:
                with self.lock:
                    self.waiting += [{**task, "data": encode_data(task["data"].encode())} for task in tasks]
                    driver.reviveOffers()
            case {"order": "kill", "task": task}:
                driver.killTask({"value": task})
            case {"order": "message", "agent": agent, "executor": executor, "data": data}:
                driver.sendFrameworkMessage({"value": executor}, {"value": agent}, encode_data(data.encode()))
            case {"order": "shutdown", "agent": agent, "executor": executor}:
                # The library has no method for this call.
                shutdown = {"agent_id": {"value": agent}, "executor_id": {"value": executor}}
                driver._send({"type": "SHUTDOWN", "framework_id": {"value": driver.framework_id}, "shutdown": shutdown})
            case _:
                sys.exit(f"unknown order: {order}")

    def registered(self, driver: MesosSchedulerDriver, framework_id: Json, master: Json) -> None:
        say("registered", framework=framework_id["value"])

    def resourceOffers(self, driver: MesosSchedulerDriver, offers: list[Json]) -> None:
        with self.lock:
            for offer in offers:
                if self.waiting and fits(self.waiting, offer):
                    driver.launchTasks(offer["id"], [{**task, "agent_id": offer["agent_id"]} for task in self.waiting])
                    self.waiting = []
                else:
                    driver.declineOffer(offer["id"], {"refuse_seconds": 0.2 if self.waiting else 3600})

    def statusUpdate(self, driver: MesosSchedulerDriver, status: Json) -> None:
        data = text(status.get("data", ""))
        say("update", task=status["task_id"]["value"], state=status["state"], data=data, status=status)

    def frameworkMessage(self, driver: MesosSchedulerDriver, executor_id: Json, agent_id: Json, data: str) -> None:
        say("message", agent=agent_id["value"], executor=executor_id["value"], data=text(data))

    def executorLost(self, driver: MesosSchedulerDriver, executor_id: Json, agent_id: Json, status: int) -> None:
        say("failure", agent=agent_id["value"], executor=executor_id["value"], status=status)

    def error(self, driver: MesosSchedulerDriver, message: str) -> None:
        say("error", message=message)


def main() -> None:
    logging.basicConfig(level=logging.INFO, stream=sys.stderr)
    scheduler = Obedient()
    driver = MesosSchedulerDriver(scheduler, {"user": "root", "name": "pymesos", "checkpoint": True}, sys.argv[1])
    driver.start()
    for line in sys.stdin:
        scheduler.obey(driver, json.loads(line))
    driver.stop()
    driver.join()


if __name__ == "__main__":
    main()
