#!/usr/bin/env python3
"""Uses a new cluster with one agent as the tools of Mesos operators do, and finally marks the agent gone.

    target/clients/pymesos/bin/python end2end/clients/operator_tools.py MASTER_IP

pymesos runs unmodified. For mesos_exporter, the classic web UI and the `mesos` command line, the script makes their
requests and checks the fields that they read. It also runs the real command line if MESOS_CHECKOUT names a checkout
of apache/mesos that has its virtual environment, `src/python/cli_new/.virtualenv`.
"""

import base64
import itertools
import json
import logging
import os
import pathlib
import queue
import re
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request

import pymesos

IP = sys.argv[1]
MASTER, MARATHON = f"{IP}:5050", f"{IP}:8080"
PATIENCE = 30
SECOND = 10**9
NUMBER = (int, float)
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
APP = {"id": "ticker", "cmd": "while echo tick; do sleep 0.2; done", "cpus": 0.1, "mem": 32, "labels": {"team": "a"}}

# Shapes for `check`. A key may list several members.
RESOURCES = {"cpus gpus mem disk": NUMBER}
WITH_PORTS = {**RESOURCES, "ports": re.compile(r"\[\d+-\d+(, \d+-\d+)*\]")}
PID = re.compile(r"slave\(\d+\)@[\d.]+:\d+")
TASK = {
    "id name executor_id framework_id slave_id state": str,
    "labels": [{"key value": str}],
    "resources": RESOURCES,
    "statuses": [{"state": str, "timestamp": NUMBER}],
}
USAGE = {
    "executor_id executor_name framework_id source": str,
    "statistics": {
        "timestamp cpus_limit cpus_user_time_secs cpus_system_time_secs mem_limit_bytes mem_rss_bytes": NUMBER
    },
}

# What mesos_exporter looks up, except for metrics that Mesos has only with certain modules or isolators, or never.
MASTER_METRICS = """
    allocator/{,mesos/}event_queue_dispatches allocator/mesos/allocation_{runs,run_latency_ms/count}
    allocator/mesos/resources/{cpus,mem,disk}/{total,offered_or_allocated}
    {allocator/mesos/allocation_run,allocator/mesos/allocation_run_latency,registrar/state_store}_ms{,/min,/max,/p50,/p90,/p95,/p99,/p999,/p9999}
    master/{cpus,gpus,mem,disk}{,_revocable}_{total,used,percent}
    master/{dropped_messages,elected,outstanding_offers,recovery_slave_removals,uptime_secs}
    master/event_queue_{dispatches,http_requests,messages} master/{frameworks,slaves}_{active,disconnected,inactive}
    master/{valid,invalid}_{executor_to_framework,framework_to_executor}_messages
    master/{valid,invalid}_status_{updates,update_acknowledgements}
    master/messages_{,re,un}register_{framework,slave} master/messages_{decline,revive,suppress}_offers
    master/messages_{authenticate,deactivate_framework,executor_to_framework,exited_executor,framework_to_executor}
    master/messages_{kill_task,launch_tasks,reconcile_tasks,resource_request,update_slave}
    master/messages_status_update{,_acknowledgement} master/slave_{registrations,removals,reregistrations}
    master/slave_{shutdowns,unreachable}_{canceled,completed,scheduled} master/{slaves,tasks}_unreachable
    master/tasks_{dropped,error,failed,finished,gone,gone_by_operator,killed,killing,lost,running,staging,starting}
    registrar/{log/ensemble_size,log/recovered,queued_operations,registry_size_bytes,state_fetch_ms}
"""
AGENT_METRICS = """
    containerizer/fetcher/cache_size_{total,used}_bytes containerizer/fetcher/task_fetches_{failed,succeeded}
    containerizer/mesos/container_destroy_errors gc/path_removals_{failed,pending,succeeded}
    slave/{cpus,gpus,mem,disk}{,_revocable}_{total,used,percent} slave/recovery_{errors,time_secs}
    slave/{container_launch_errors,executor_directory_max_allowed_age_secs,frameworks_active,registered,uptime_secs}
    slave/executors_{preempted,registering,running,terminated,terminating}
    slave/{valid,invalid}_{framework_messages,status_updates}
    slave/tasks_{failed,finished,gone,killed,killing,lost,running,staging,starting}
"""


def check(value, shape, where):
    """Returns `value` if it has this shape. `[SHAPE]` is a list with at least one item."""
    if isinstance(shape, dict):
        for names, inner in shape.items():
            for name in names.split():
                assert name in value, f"{where} has no `{name}`: {value}"
                check(value[name], inner, f"{where}.{name}")
    elif isinstance(shape, list):
        assert isinstance(value, list) and value, f"{where} has no items: {value!r}"
        for item in value:
            check(item, shape[0], f"{where}[]")
    else:
        fits = shape.fullmatch(value) if isinstance(shape, re.Pattern) else isinstance(value, shape)
        assert fits, f"{where} is {value!r}, expected {shape}"
    return value


def expand(patterns):
    """Expands braces as a shell does."""
    for pattern in patterns.split():
        parts = [part.split(",") for part in re.split("[{}]", pattern)]
        yield from map("".join, itertools.product(*parts))


def request(url, body=None, headers=()):
    sent = urllib.request.Request(f"http://{url}", headers=dict(headers))
    if body is not None:
        sent.data = json.dumps(body).encode()
        sent.add_header("Content-Type", "application/json")
    return HTTP.open(sent, timeout=PATIENCE)


def get(url, shape):
    return check(json.load(request(url)), shape, url)


def jsonp(url, shape, **query):
    """Loads a script as a page of the master does."""
    callback = "angular.callbacks._0"
    query = urllib.parse.urlencode({"jsonp": callback, **query})
    answer = request(f"{url}?{query}", headers={"Referer": f"http://{MASTER}/"})
    assert answer.headers.get_content_type() == "text/javascript", f"{url}: {answer.headers}"
    name, _, rest = answer.read().decode().removesuffix(";").partition("(")
    assert name == callback and rest.endswith(")"), f"{url}: {name}({rest}"
    return check(json.loads(rest[:-1]), shape, url)


class Events(pymesos.OperatorMaster):
    """Collects what the driver reports from its own thread."""

    def __init__(self):
        self.events = queue.Queue()

    def taskAdded(self, task):
        self.events.put(("added", task["name"]))

    def taskUpdated(self, update):
        self.events.put(("updated", update["status"]["state"]))

    def agentRemoved(self, agent_id):
        self.events.put(("removed", agent_id))

    def wait_for(self, *wanted):
        while self.events.get(timeout=PATIENCE) != wanted:
            pass


def command_line_requests():
    """Returns the task and the address of its agent, once the task has written something."""
    (agent,) = get(f"{MASTER}/slaves", {"slaves": [{"id hostname": str, "active": bool, "pid": PID}]})["slaves"]
    get(f"{MASTER}/master/frameworks/", {"frameworks": [{"id name hostname webui_url": str, "active": bool}]})
    (task,) = get(f"{MASTER}/tasks?order=asc&limit=-1", {"tasks": [TASK]})["tasks"]
    get(f"{MASTER}/tasks?task_id={task['id']}", {"tasks": [TASK]})
    assert task.get("container", {"type": "MESOS"})["type"] == "MESOS", task
    container = task["statuses"][0]["container_status"]["container_id"]
    address = agent["pid"].split("@")[1]
    call = {"type": "ATTACH_CONTAINER_OUTPUT", "attach_container_output": {"container_id": container}}
    accept = {"Accept": "application/recordio", "Message-Accept": "application/json"}
    with request(f"{address}/api/v1", call, accept) as stream:
        while (record := json.loads(stream.read(int(stream.readline()))))["type"] != "DATA":
            pass
    assert record["data"]["type"] == "STDOUT" and b"tick" in base64.b64decode(record["data"]["data"]), record
    return task, address


def command_line(checkout, task):
    python = pathlib.Path(checkout) / "src/python"
    program = [python / "cli_new/.virtualenv/bin/python", python / "cli_new/bin/main.py"]
    # `task attach` insists on a terminal.
    _, terminal = os.openpty()
    by_zookeeper = f'[master.zookeeper]\naddresses = ["{IP}:2181"]\npath = "/mesos"'
    by_address = f'[master]\naddress = "{MASTER}"'
    for settings, words, wanted in [
        (by_zookeeper, "agent list", task["slave_id"]),
        (by_address, "framework list", "marathon"),
        (by_address, f"framework inspect {task['framework_id']}", "webui_url"),
        (by_address, "task list", task["id"]),
        (by_address, f"task inspect {task['id']}", "TASK_RUNNING"),
        (by_address, f"task attach --no-stdin {task['id']}", "tick"),
    ]:
        with tempfile.NamedTemporaryFile("w") as config:
            print(settings, file=config, flush=True)
            env = {"MESOS_CLI_CONFIG": config.name, "PYTHONPATH": f"{python}/cli_new/lib:{python}/lib"}
            run = subprocess.Popen(program + words.split(), env=env, stdin=terminal, stdout=subprocess.PIPE, text=True)
            is_found = any(wanted in line for line in run.stdout)
            run.kill()
            run.wait()
        assert is_found, f"`mesos {words}` did not print `{wanted}`"


def exporter(agent):
    for server, names in [(MASTER, MASTER_METRICS), (agent, AGENT_METRICS)]:
        metrics = get(f"{server}/metrics/snapshot", dict.fromkeys(expand(names), NUMBER))
        # One value of another type would make it drop them all.
        check(list(metrics.values()), [NUMBER], "metrics")
    slave = {"pid": PID, "attributes": dict, "resources unreserved_resources": WITH_PORTS, "used_resources": RESOURCES}
    get(f"{MASTER}/state", {"slaves": [slave], "frameworks": [{"active": bool, "tasks": [TASK]}]})
    executor = {"id name source": str, "tasks": [TASK]}
    get(f"{agent}/slave(1)/state", {"attributes": dict, "frameworks": [{"id": str, "executors": [executor]}]})
    (usage,) = get(f"{agent}/monitor/statistics", [USAGE])
    check(list(usage["statistics"].values()), [NUMBER], "statistics")


def web_ui_of_master():
    """Returns the agent, as the page knows it."""
    amounts = {"resources used_resources offered_resources": RESOURCES}
    state = jsonp(f"{MASTER}/master/state", {
        "activated_slaves deactivated_slaves unreachable_slaves start_time elected_time build_time": NUMBER,
        "leader_info": {"hostname": str, "port": int},
        "flags": dict,
        "slaves": [{"id hostname": str, "pid": PID, **amounts}],
        "frameworks": [{"tasks": [TASK], "unreachable_tasks completed_tasks offers": list, **amounts}],
        "completed_frameworks": list,
    })
    leader = "{hostname}:{port}".format(**state["leader_info"])
    jsonp(f"{leader}/metrics/snapshot", {"master/tasks_running": NUMBER})
    quota = {"guarantee limit consumed": dict}
    role = {"name": str, "weight": NUMBER, "frameworks": list, "quota": quota, "allocated offered reserved": dict}
    jsonp(f"{leader}/master/roles", {"roles": [role]})
    window = {"machine_ids": [{"hostname ip": str}], "unavailability": {"start duration": {"nanoseconds": int}}}
    jsonp(f"{leader}/master/maintenance/schedule", {"windows": [window]})
    return state["slaves"][0]


def web_ui_of_agent(agent, task):
    """Follows the links to the task's output, and returns the path of its sandbox."""
    process, _, port = re.split("[@:]", agent["pid"])
    server = f"{agent['hostname']}:{port}"
    executor = {
        "id name source directory container": str,
        "resources": RESOURCES,
        "tasks queued_tasks completed_tasks": list,
    }
    state = jsonp(f"{server}/{process}/state", {
        "frameworks": [{"executors": [executor], "completed_executors": list}],
        "completed_frameworks resource_providers": list,
        "reserved_resources": dict,
    })
    jsonp(f"{server}/{process}/monitor/statistics", [USAGE])
    jsonp(f"{server}/metrics/snapshot", {"slave/tasks_running": NUMBER})
    executors = {it["id"]: it for it in state["frameworks"][0]["executors"]}
    sandbox = executors[task["executor_id"] or task["id"]]["directory"]
    jsonp(f"{server}/files/browse", [{"path mode uid gid": str, "size nlink mtime": NUMBER}], path=sandbox)
    path, chunk = f"{sandbox}/stdout", {"data": str, "offset": int}
    size = jsonp(f"{server}/files/read", chunk, path=path, offset=-1, length=-1)["offset"]
    assert "tick" in jsonp(f"{server}/files/read", chunk, path=path, offset=0, length=size)["data"]
    assert b"tick" in request(f"{server}/files/download?path={urllib.parse.quote(path)}").read()
    return sandbox


def pymesos_switches(master):
    weights = [{"role": "batch", "weight": 2.5}]
    master.updateWeights(weights)
    assert master.getWeights()["get_weights"]["weight_infos"] == weights
    idle, planned = ({"hostname": f"spare-{n}", "ip": f"192.0.2.{n}"} for n in (1, 2))
    when = {"start": {"nanoseconds": time.time_ns()}, "duration": {"nanoseconds": 3600 * SECOND}}
    windows = [{"machine_ids": [idle, planned], "unavailability": when}]
    master.updateMaintenanceSchedule(windows)
    assert master.getMaintenanceSchedule()["get_maintenance_schedule"]["schedule"]["windows"] == windows
    master.startMaintenance([idle])
    assert master.getMaintenanceStatus()["get_maintenance_status"]["status"]["down_machines"] == [idle]
    master.stopMaintenance([idle])


def pymesos_reads(master, agent, sandbox):
    def answers(reply, shape):
        return check(reply[reply["type"].lower()], shape, reply["type"])

    identifier = {"value": str}
    for driver, tasks in [(master, "tasks"), (agent, "launched_tasks")]:
        answers(driver.getHealth(), {"healthy": bool})
        answers(driver.getFlags(), {"flags": [{"name value": str}]})
        answers(driver.getVersion(), {"version_info": {"version": str}})
        answers(driver.getMetrics(SECOND), {"metrics": [{"name": str, "value": NUMBER}]})
        answers(driver.getState(), {"get_tasks get_executors get_frameworks": dict})
        answers(driver.getFrameworks(), {"frameworks": [{"framework_info": {"id": identifier}}]})
        answers(driver.getExecutors(), dict)
        answers(driver.getTasks(), {tasks: [{"task_id agent_id": identifier, "labels": {"labels": list}}]})
        driver.setLoggingLevel(1, 600 * SECOND)
        assert answers(driver.getLoggingLevel(), dict) == {"level": 1}
    answers(master.getAgents(), {"agents": [{"agent_info": {"id": identifier}, "pid": PID}]})
    answers(master.getRoles(), {"roles": [{"name": str, "weight": NUMBER}]})
    answers(master.getMaster(), {"master_info": {"address": {"ip": str, "port": int}}})
    answers(master.getQuota(), dict)
    answers(agent.getContainers(), {"containers": [{"container_id": identifier, "resource_statistics": dict}]})
    answers(agent.listFiles(sandbox), {"file_infos": [{"path": str, "size": int}]})
    assert b"tick" in base64.b64decode(answers(agent.readFile(f"{sandbox}/stdout", 4096, 0), dict)["data"])


def main():
    logging.getLogger("pymesos").setLevel(logging.WARNING)
    events = Events()
    master = pymesos.MesosOperatorMasterDriver(MASTER, events)
    master.start()
    deadline = time.monotonic() + PATIENCE
    while not master.connected:
        assert time.monotonic() < deadline, "pymesos could not subscribe"
        time.sleep(0.02)
    request(f"{MARATHON}/v2/apps", APP).read()
    events.wait_for("added", APP["id"])
    events.wait_for("updated", "TASK_RUNNING")
    pymesos_switches(master)

    task, agent = command_line_requests()
    if checkout := os.environ.get("MESOS_CHECKOUT"):
        command_line(checkout, task)
    exporter(agent)
    sandbox = web_ui_of_agent(web_ui_of_master(), task)
    pymesos_reads(master, pymesos.MesosOperatorAgentDriver(agent), sandbox)

    master.markAgentGone(task["slave_id"])
    events.wait_for("removed", task["slave_id"])
    master.stop()


if __name__ == "__main__":
    main()
