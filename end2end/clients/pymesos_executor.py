#!/usr/bin/env python3
"""An executor based on the unmodified library pymesos. Its tasks do nothing until they are told to end.

    pymesos_executor.py [--once]

A task runs at once, and finishes when the file `finish-TASK` appears in the sandbox. Its updates carry its own data in
upper case, and messages are answered in upper case too. With `--once`, the executor exits when its first task has
ended, as Marathon expects. Standard output has one line for everything that happens.
"""

import logging
import os
import queue
import sys
import threading
import time
from typing import Any

from pymesos import Executor, MesosExecutorDriver, decode_data, encode_data

Json = dict[str, Any]

PAUSE_SECONDS = 0.05


def say(line: str) -> None:
    # A single write, so that the lines of different threads do not mix.
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def upper(data: str) -> str:
    return encode_data(decode_data(data).upper())


class Waiter(Executor):
    """Holds the tasks. The methods whose names are in camel case run on the library's own thread."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.tasks: dict[str, Json] = {}
        self.has_ended_a_task = False
        self.updates: queue.Queue[Json] = queue.Queue()

    def registered(self, driver: MesosExecutorDriver, executor: Json, framework: Json, agent: Json) -> None:
        say("registered")

    def reregistered(self, driver: MesosExecutorDriver, agent: Json) -> None:
        say("reregistered")

    def launchTask(self, driver: MesosExecutorDriver, task: Json) -> None:
        name = task["task_id"]["value"]
        say(f"launch {name}")
        with self.lock:
            self.tasks[name] = task
            self.report(task, "TASK_RUNNING")

    def killTask(self, driver: MesosExecutorDriver, task_id: Json) -> None:
        self.end(task_id["value"], "TASK_KILLED")

    def frameworkMessage(self, driver: MesosExecutorDriver, data: str) -> None:
        driver.sendFrameworkMessage(upper(data))

    def shutdown(self, driver: MesosExecutorDriver) -> None:
        say("shutdown")
        for name in list(self.tasks):
            self.end(name, "TASK_KILLED")
        self.updates.join()

    def error(self, driver: MesosExecutorDriver, message: str) -> None:
        say(f"error {message}")

    def end(self, name: str, state: str) -> None:
        with self.lock:
            if task := self.tasks.pop(name, None):
                self.report(task, state)
                self.has_ended_a_task = True

    def report(self, task: Json, state: str) -> None:
        self.updates.put({"task_id": task["task_id"], "state": state, "data": upper(task.get("data", ""))})

    def send_updates(self, driver: MesosExecutorDriver) -> None:
        """Sends the updates in order. The library does not repeat one that has failed, so this does."""
        while True:
            status = self.updates.get()
            while True:
                try:
                    # The library adds a uuid to `status`, which therefore stays the same in every attempt.
                    driver.sendStatusUpdate(status)
                    break
                except Exception as error:
                    say(f"retry {status['task_id']['value']} {status['state']}: {error!r}")
                    time.sleep(4 * PAUSE_SECONDS)
            self.updates.task_done()


def main() -> None:
    logging.basicConfig(level=logging.INFO, stream=sys.stderr)
    is_for_one_task = sys.argv[1:] == ["--once"]
    waiter = Waiter()
    driver = MesosExecutorDriver(waiter)
    threading.Thread(target=waiter.send_updates, args=[driver], daemon=True).start()
    driver.start()
    while not driver.aborted:
        for name in list(waiter.tasks):
            if os.path.exists(f"finish-{name}"):
                waiter.end(name, "TASK_FINISHED")
        if is_for_one_task and waiter.has_ended_a_task:
            waiter.updates.join()
            driver.stop()
        time.sleep(PAUSE_SECONDS)
    driver.join()


if __name__ == "__main__":
    main()
