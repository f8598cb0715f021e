"""Receivers of alerts on loopback: an SMTP server that requires STARTTLS and a password, and a webhook.

Usage: alert_receivers.py ADDRESS CERTIFICATE KEY LOG. SMTP is on port 2587 and HTTP on port 2580. Each mail and each
request becomes one line of JSON in LOG. The program ends when its standard input does.
"""

import base64
import email
import email.policy
import hmac
import json
import logging
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

SECRET = b"open#sesame"
LOCK = threading.Lock()


def note(entry: dict[str, object]) -> None:
    with LOCK, open(sys.argv[4], "a", encoding="utf-8") as log:
        log.write(json.dumps(entry) + "\n")


class Mailbox:
    async def handle_RCPT(
        self, _server: SMTP, _session: Session, envelope: Envelope, address: str, _options: list[str]
    ) -> str:
        if address.startswith("gone@"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server: SMTP, session: Session, envelope: Envelope) -> str:
        if "." not in (session.host_name or "") or "127.0.0.1" in (session.host_name or ""):
            return "421 as Google's relay, this one wants a name in EHLO"
        mail = email.message_from_bytes(envelope.original_content or b"", policy=email.policy.default)
        text = mail.get_content().replace("\r\n", "\n")
        note(
            {"via": "mail", "to": envelope.rcpt_tos, "subject": mail["subject"], "text": text, "tls": bool(session.ssl)}
        )
        return "250 queued"


def authenticate(_server: SMTP, _session: Session, _envelope: Envelope, _how: str, login: LoginPassword) -> AuthResult:
    return AuthResult(success=(login.login, login.password) == (b"ekiden@example.test", SECRET), handled=False)


class Webhook(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.accept({"via": "heartbeat"})

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        signature = base64.b64encode(hmac.digest(SECRET, body, "sha256")).decode()
        self.accept({"via": "webhook", "signed": self.headers["X-Ekiden-Signature"] == signature, **json.loads(body)})

    def accept(self, entry: dict[str, object]) -> None:
        note(entry)
        self.send_response(204)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


def main() -> None:
    address, certificate, key = sys.argv[1:4]
    # The journey fails one handshake on purpose.
    logging.disable(logging.ERROR)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(certificate, key)
    Controller(
        Mailbox(),
        hostname=address,
        port=2587,
        ready_timeout=120,
        server_hostname="mail.test",
        tls_context=context,
        require_starttls=True,
        authenticator=authenticate,
        auth_required=True,
    ).start()
    threading.Thread(target=ThreadingHTTPServer((address, 2580), Webhook).serve_forever, daemon=True).start()
    note({"via": "start"})
    sys.stdin.read()


if __name__ == "__main__":
    main()
