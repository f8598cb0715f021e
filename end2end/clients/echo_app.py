"""An app that describes each request as JSON. It dies at once on SIGTERM, so a kill before the drain is noticed."""

import json
import os
import socketserver
import time
from http.server import BaseHTTPRequestHandler


class Echo(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    # As gunicorn does by default.
    timeout = 2 if "CLOSES_IDLE" in os.environ else None

    def do_GET(self):
        sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if "JOURNAL" in os.environ:
            with open(os.environ["JOURNAL"], "ab") as journal:
                journal.write(sent + b"\n")
        if self.path == "/slow":
            time.sleep(0.6)
        is_broken = self.path == "/shaky" and os.environ["RELEASE"] == "broken"
        if is_broken:
            time.sleep(0.2)
        body = json.dumps({
            "task": os.environ["MESOS_TASK_ID"],
            "release": os.environ["RELEASE"],
            "path": self.path,
            "client": self.headers.get_all("X-Forwarded-For"),
            "sent": sent.decode(),
        }).encode()
        self.send_response(500 if is_broken else 200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


Server((os.environ["HOST"], int(os.environ["PORT0"])), Echo).serve_forever()
