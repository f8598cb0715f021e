#!/usr/bin/env python3
"""A framework with a persistent volume, based on the unmodified library pymesos.

    pymesos_volumes.py HOST:PORT write    reserves a further disk, creates a volume, and has a command write to it
    pymesos_volumes.py HOST:PORT read     has a Docker container read that, destroys the volume and unreserves the disk

It prints the last state of each operation and task, and ends after the third.
"""

import queue
import sys
from typing import Any

from pymesos import MesosSchedulerDriver, Scheduler

Json = dict[str, Any]

ROLE, PRINCIPAL = "db", "keeper"
RESERVED = {
    "role": ROLE,
    "reservation": {"principal": PRINCIPAL, "labels": {"labels": [{"key": "for", "value": "notes"}]}},
}
VOLUME = {"persistence": {"id": "notes", "principal": PRINCIPAL}, "volume": {"container_path": "data", "mode": "RW"}}
CONTAINER = {
    "type": "DOCKER",
    "docker": {"image": "docker.io/busybox", "network": "NONE"},
    "volumes": [{"host_path": "data", "container_path": "/srv", "mode": "RO"}],
}


def operation(kind: str, **lists: list[Json]) -> Json:
    return {"type": kind.upper(), "id": {"value": kind}, kind: lists}


def launch(name: str, offer: Json, volume: Json, **details: Json) -> Json:
    size = [{"name": key, "type": "SCALAR", "scalar": {"value": value}} for key, value in [("cpus", 0.1), ("mem", 32)]]
    task = {"name": name, "task_id": {"value": name}, "agent_id": offer["agent_id"], "resources": [*size, volume]}
    return {"type": "LAUNCH", "launch": {"task_infos": [task | details]}}


def write(offer: Json, disk: Json) -> list[Json]:
    reserved = disk | RESERVED
    volume = reserved | {"disk": disk["disk"] | VOLUME}
    task = launch("write", offer, volume, command={"value": "echo kept > data/note", "user": "nobody"})
    return [operation("reserve", resources=[reserved]), operation("create", volumes=[volume]), task]


def read(offer: Json, volume: Json) -> list[Json]:
    command = {"value": "grep kept /srv/note && ! touch /srv/other && touch $MESOS_SANDBOX/data/other"}
    return [launch("read", offer, volume, command=command, container=CONTAINER)]


def give_back(offer: Json, volume: Json) -> list[Json]:
    reserved = volume | {"disk": {"source": volume["disk"]["source"]}}
    return [operation("destroy", volumes=[volume]), operation("unreserve", resources=[reserved])]


class Keeper(Scheduler):
    def __init__(self, part: str) -> None:
        self.steps = [write] if part == "write" else [read, give_back]
        self.wanted = "source" if part == "write" else "persistence"
        self.ends: queue.Queue[tuple[str, str]] = queue.Queue()

    def resourceOffers(self, driver: MesosSchedulerDriver, offers: list[Json]) -> None:
        for offer in offers:
            disks = [resource for resource in offer["resources"] if self.wanted in resource.get("disk", {})]
            has_cpus = any(resource["name"] == "cpus" for resource in offer["resources"])
            operations = self.steps.pop(0)(offer, disks[0]) if disks and has_cpus and self.steps else []
            driver.acceptOffers(offer["id"], operations, {"refuse_seconds": 1})

    def statusUpdate(self, driver: MesosSchedulerDriver, status: Json) -> None:
        print(status, file=sys.stderr)
        if status["state"] not in ["TASK_STARTING", "TASK_RUNNING"]:
            self.ends.put((status["task_id"]["value"], status["state"]))

    def operationStatusUpdate(self, driver: MesosSchedulerDriver, status: Json) -> None:
        print(status, file=sys.stderr)
        self.ends.put((status["operation_id"]["value"], status["state"]))


def main() -> None:
    keeper = Keeper(sys.argv[2])
    info = {"user": "root", "name": "keeper", "role": ROLE, "principal": PRINCIPAL}
    driver = MesosSchedulerDriver(keeper, info, sys.argv[1])
    driver.start()
    ends: set[tuple[str, str]] = set()
    try:
        while len(ends) < 3:
            ends.add(keeper.ends.get(timeout=90))
    finally:
        driver.stop()
        driver.join()
    print(", ".join(" ".join(end) for end in sorted(ends)))


if __name__ == "__main__":
    main()
