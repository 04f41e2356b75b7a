"""Certificates and tokens for tests: a certificate authority, and an identity provider on 127.0.0.1."""
import base64
import contextlib
import http.server
import json
import os
import socket
import ssl
import threading
import time
import urllib.parse
from pathlib import Path

from broker import sh
from signing import Key


def replace(path, text):
    """A reader sees the old or the new text, never a part."""
    Path(f"{path}.new").write_text(text)
    os.replace(f"{path}.new", path)
    return str(path)


class Authority:
    def __init__(self, directory, name):
        self.base = f"{directory}/{name}"
        self.request(self.base, name, "-addext", "keyUsage=critical,keyCertSign,cRLSign")
        self.pem = Path(self.base + ".crt").read_text()

    @staticmethod
    def request(base, name, *more):
        sh("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30", "-subj", "/CN=" + name if name else "/",
           "-keyout", base + ".key", "-out", base + ".crt", *more)

    def issue(self, name, path):
        """Writes a PEM key store."""
        base = f"{self.base}-{name}"
        self.request(base, name, "-CA", self.base + ".crt", "-CAkey", self.base + ".key", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1",
                     "-addext", "basicConstraints=critical,CA:FALSE")
        return replace(path, Path(base + ".key").read_text() + Path(base + ".crt").read_text())


def accepts(port, trusted, store=None):
    """Whether the listener has a certificate of one of these authorities, and serves a client with this key store."""
    context = ssl.create_default_context(cadata=trusted)
    if store:
        context.load_cert_chain(store)
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 60) as plain, \
            context.wrap_socket(plain, server_hostname="localhost") as s:
        s.sendall(bytes.fromhex("0000000a 0012 0000 00000001 0000"))  # ApiVersions
        return bool(s.recv(4))
    return False


class Provider(http.server.ThreadingHTTPServer):
    """Gives a token to a client whose secret is in `secrets`, or for any assertion. `asked` has the forms that it got."""

    def __init__(self, directory, **secrets):
        super().__init__(("127.0.0.1", 0), TokenRequest)
        self.key, self.secrets, self.asked, self.life = Key("provider"), secrets, [], 3600
        self.url, self.statuses = f"http://127.0.0.1:{self.server_port}/token", []  # it fails with those first
        self.keys = "file:" + replace(directory + "/keys.json", json.dumps({"keys": [self.key.public]}))
        threading.Thread(target=self.serve_forever, daemon=True).start()


def claims(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


class TokenRequest(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        self.server.asked.append(form)
        name, _, secret = base64.b64decode(self.headers.get("Authorization", "Basic ")[6:]).decode().partition(":")
        assertion = form.get("assertion") or form.get("client_assertion")
        if self.server.statuses:
            status, body = self.server.statuses.pop(), {}
        elif assertion or self.server.secrets.get(name) == secret:
            token = self.server.key.token(sub=claims(assertion)["sub"] if assertion else name, exp=int(time.time()) + self.server.life)
            status, body = 200, {"access_token": token}
        else:
            status, body = 401, {"error": "invalid_client"}
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *args):
        pass
