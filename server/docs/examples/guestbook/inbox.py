import json
from http.server import BaseHTTPRequestHandler, HTTPServer


class Inbox(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        print(json.loads(body)["text"], flush=True)
        self.send_response(200)
        self.end_headers()


HTTPServer(("127.0.0.1", 9999), Inbox).serve_forever()
