"""Asks echo_app.py at HOST PORT in several ways until standard input closes. No request is ever repeated.

Prints "ready" once every client has had an answer, and at the end the failures and the releases that answered.
"""

import http.client
import json
import sys
import threading
import time

# Method, path, whether the connection is kept, and the pause between requests in seconds.
CLIENTS = [
    ("GET", "/", True, 0.01),
    ("GET", "/", False, 0.01),
    ("POST", "/", True, 0.02),
    ("POST", "/", False, 0.02),
    ("GET", "/slow", True, 0),
    ("POST", "/slow", False, 0),
    # Idle from before the first change until after the last.
    ("POST", "/", True, 100),
]
over, started = threading.Event(), threading.Barrier(len(CLIENTS) + 1)
failures, answers = [], []


def client(method, path, keeps, pause):
    connection = http.client.HTTPConnection(sys.argv[1], int(sys.argv[2]), timeout=20)
    sent = "x" * 2000 if method == "POST" else ""

    def ask():
        try:
            connection.request(method, path, sent or None)
            response = connection.getresponse()
            body = response.read()
            assert response.status == 200 and json.loads(body)["sent"] == sent, (response.status, body)
            answers.append(json.loads(body)["release"])
        except Exception as error:
            failures.append(f"{time.strftime('%T')} {method} {path} keep-alive={keeps} pause={pause}: {error!r}")
            connection.close()
        if not keeps:
            connection.close()

    ask()
    started.wait()
    while not over.wait(pause):
        ask()
    ask()


threads = [threading.Thread(target=client, args=kind) for kind in CLIENTS]
for thread in threads:
    thread.start()
started.wait()
print("ready", flush=True)
sys.stdin.read()
over.set()
for thread in threads:
    thread.join()
print(json.dumps({"answered": len(answers), "failures": failures[:20], "releases": sorted(set(answers))}))
