"""Compares the backends of `ekiden lb --group='*'` with those of marathon-lb.

Usage: marathon_lb_backends.py MARATHON_URL ADMIN_URL [CHECKOUT]

With the path of a marathon-lb checkout whose requirements are installed, its own configuration maker is run. Without
one, its rules are applied to `GET /v2/apps?embed=apps.tasks`.
"""

import json
import socket
import subprocess
import sys
import urllib.request


def get(url):
    return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=20).read().decode()


def with_servers(backends):
    """marathon-lb leaves out a port without tasks, where `ekiden lb` keeps an empty backend."""
    return {name: servers for name, servers in backends.items() if servers}


def of_configuration(text):
    """The addresses of each app's backend; only their names end with a port."""
    backends, current = {}, set()
    for words in map(str.split, text.splitlines()):
        if words[:1] == ["backend"]:
            current = backends.setdefault(words[1], set())
        elif words[:1] == ["server"]:
            current.add(words[2])
    return {name: servers for name, servers in backends.items() if name.split("_")[-1].isdigit()}


def gets_requests(app, task):
    alive = [result["alive"] for result in task.get("healthCheckResults", [])]
    is_healthy = not app.get("healthChecks") or any(alive)
    return is_healthy and task["state"] in ("TASK_RUNNING", "TASK_LOST", "TASK_UNREACHABLE")


def by_the_rules(marathon):
    backends = {}
    for app in json.loads(get(marathon + "/v2/apps?embed=apps.tasks"))["apps"]:
        mappings = (app.get("container") or {}).get("portMappings") or []
        ports = [it["servicePort"] for it in mappings] or [it["port"] for it in app.get("portDefinitions", [])]
        for index, port in enumerate(ports):
            name = "_".join(app["id"].split("/")[1:] + [app["labels"].get(f"HAPROXY_{index}_PORT", str(port))])
            backends[name] = {
                f"{task['ipAddresses'][0]['ipAddress']}:{mappings[index]['containerPort']}"
                if app["networks"][-1]["mode"] == "container"
                else f"{socket.gethostbyname(task['host'])}:{task['ports'][index]}"
                for task in app["tasks"]
                if gets_requests(app, task)
            }
    return with_servers(backends)


def by_the_original(marathon, checkout):
    words = ["--marathon", marathon, "--group", "*", "--health-check", "--dry", "--skip-validation"]
    command = [sys.executable, "marathon_lb.py", *words, "--syslog-socket", "/dev/null"]
    return of_configuration(subprocess.check_output(command, cwd=checkout, text=True))


theirs = by_the_original(sys.argv[1], sys.argv[3]) if len(sys.argv) > 3 else by_the_rules(sys.argv[1])
ours = with_servers(of_configuration(get(sys.argv[2] + "/_haproxy_getconfig")))
if ours != theirs or not ours:
    sys.exit(f"marathon-lb: {theirs}\nekiden lb:   {ours}")
print(f"the same {len(ours)} backends")
