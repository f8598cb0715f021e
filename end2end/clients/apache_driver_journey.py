"""A scheduler on Apache's own driver, with explicit acknowledgements. It runs on Python 2.7.

    python apache_driver_journey.py MASTER PRINCIPAL SECRET EXECUTOR_COMMAND

A line on standard output asks the test to do something to the cluster.
"""

import os
import sys

import Queue
from mesos.interface import Scheduler, mesos_pb2
from mesos.scheduler import MesosSchedulerDriver

MASTER, PRINCIPAL, SECRET, EXECUTOR_COMMAND = sys.argv[1:]
EXECUTOR = mesos_pb2.ExecutorID(value="echo")
TASK = mesos_pb2.TaskID(value="task")
TIMEOUT = 60
BURST = 3000


class Recorder(Scheduler):
    """Turns the callbacks into events, each with a line and a value."""

    def __init__(self, secret, framework_id=None):
        self.events, self.offers = Queue.Queue(), Queue.Queue()
        info = mesos_pb2.FrameworkInfo(
            id=framework_id, user="root", name="apache", principal=PRINCIPAL, checkpoint=True, failover_timeout=600
        )
        credential = [mesos_pb2.Credential(principal=PRINCIPAL, secret=secret)] if secret else []
        self.driver = MesosSchedulerDriver(self, info, MASTER, 0, *credential)
        self.driver.start()

    def expect(self, prefix):
        """Skips events until one begins with `prefix`, and returns its value."""
        while True:
            line, value = self.events.get(timeout=TIMEOUT)
            if line.startswith(prefix):
                return value

    def acknowledge(self, prefix):
        status = self.expect(prefix)
        assert len(status.uuid) == 16, status
        self.driver.acknowledgeStatusUpdate(status)
        return status

    def echo(self, agent, text):
        self.driver.sendFrameworkMessage(EXECUTOR, agent, text)
        self.expect("message " + text.upper())

    def registered(self, driver, framework_id, master):
        self.events.put(("registered", framework_id))

    def reregistered(self, driver, master):
        self.events.put(("reregistered", None))

    def resourceOffers(self, driver, offers):
        for offer in offers:
            self.offers.put(offer)

    def statusUpdate(self, driver, status):
        self.events.put((mesos_pb2.TaskState.Name(status.state) + " " + status.message, status))

    def frameworkMessage(self, driver, executor, agent, text):
        self.events.put(("message " + text, text))

    def executorLost(self, driver, executor, agent, status):
        self.events.put(("executor lost", status))

    def error(self, driver, text):
        self.events.put(("error " + text, None))


def ask(request):
    os.write(1, request + "\n")
    assert sys.stdin.readline(), request


def task(offer):
    info = mesos_pb2.TaskInfo(name="task", task_id=TASK, slave_id=offer.slave_id)
    for name, amount in [("cpus", 0.25), ("mem", 128)]:
        info.resources.add(name=name, type=mesos_pb2.Value.SCALAR).scalar.value = amount
    info.executor.executor_id.CopyFrom(EXECUTOR)
    info.executor.command.value = EXECUTOR_COMMAND
    return info


def burst():
    """Without a login, messages go straight to the agent, on connections that the driver closes at once."""
    scheduler = Recorder(None)
    offer = scheduler.offers.get(timeout=TIMEOUT)
    scheduler.driver.launchTasks(offer.id, [task(offer)])
    scheduler.acknowledge("TASK_STARTING")
    for number in range(BURST):
        scheduler.driver.sendFrameworkMessage(EXECUTOR, offer.slave_id, str(number))
    assert len({scheduler.expect("message") for _ in range(BURST)}) == BURST
    scheduler.driver.stop(False)
    ask("see every framework end")


def main():
    burst()
    ask("add an account")
    Recorder(None).expect("error This cluster requires credentials")
    Recorder("wrong").expect("error Master refused authentication")

    first = Recorder(SECRET)
    framework_id = first.expect("registered")
    offer = first.offers.get(timeout=TIMEOUT)
    first.driver.launchTasks(offer.id, [task(offer)])
    # The update comes again for as long as it is not acknowledged, even from a new leader.
    unacknowledged = first.expect("TASK_STARTING")
    first.echo(offer.slave_id, "before the failover")
    ask("kill the leader")
    first.expect("reregistered")
    assert first.acknowledge("TASK_").uuid == unacknowledged.uuid
    first.acknowledge("TASK_RUNNING launched")
    first.echo(offer.slave_id, "after the failover")

    second = Recorder(SECRET, framework_id)
    second.expect("registered")
    first.expect("error Framework failed over")
    second.driver.reconcileTasks([])
    assert not second.expect("TASK_RUNNING Reconciliation").HasField("uuid")
    second.driver.killTask(TASK)
    second.acknowledge("TASK_KILLED")
    second.driver.sendFrameworkMessage(EXECUTOR, offer.slave_id, "exit")
    assert second.expect("executor lost") == 3 << 8
    second.driver.abort()
    second.driver.stop(False)
    ask("see every framework end")


if __name__ == "__main__":
    main()
