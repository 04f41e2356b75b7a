"""Connections that log in once. Unlike a real client, they never reconnect, so a test sees what happens to each."""
import base64
import contextlib
import hashlib
import hmac
import json
import select
import ssl
import struct
import time
import urllib.parse
from collections.abc import Callable

from aws4 import mac
from wire import Wire, array, text

ACCOUNT = "123456789012"
USER = f"arn:aws:iam::{ACCOUNT}:user/"
MSK = f"arn:aws:kafka:us-east-1:{ACCOUNT}:"
EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}


def key_section(key: str, arn: str, *lines: str) -> str:
    return "\n".join([f"[{key}]", "aws_access_key_id = " + key, "aws_secret_access_key = secret", "arn = " + arn, *lines, ""])


def document(*statements: object) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


class Session(Wire):
    """A refused login raises PermissionError."""

    def tls(self, trusted: str, store: str | None = None) -> "Session":
        context = ssl.create_default_context(cadata=trusted)
        if store:
            context.load_cert_chain(store)
        self.sock = context.wrap_socket(self.sock, server_hostname="localhost")
        self.ask(18, 0, b"")
        return self

    def authenticate(self, message: str, mechanism: str | None = None) -> str:
        if mechanism:
            assert self.ask(17, 1, text(mechanism)).take("h") == 0, mechanism
        r = self.ask(36, 0, struct.pack(">i", len(message)) + message.encode())
        error, why = r.take("h"), r.text()
        if error:
            self.sock.close()
            raise PermissionError(why)
        return str(r.data[r.at + 4:], "utf-8")

    def plain(self, user: str, password: str = "secret") -> "Session":
        self.authenticate(f"\0{user}\0{password}", "PLAIN")
        return self

    def scram(self, user: str, password: str = "secret", token: bool = False) -> "Session":
        first = f"n={user},r=nonce" + ",tokenauth=true" * token
        challenge = self.authenticate("n,," + first, "SCRAM-SHA-512")
        fields = dict(field.split("=", 1) for field in challenge.split(","))
        key = hmac.digest(hashlib.pbkdf2_hmac("sha512", password.encode(), base64.b64decode(fields["s"]), int(fields["i"])), b"Client Key", "sha512")
        last = "c=biws,r=" + fields["r"]
        signature = hmac.digest(hashlib.sha512(key).digest(), f"{first},{challenge},{last}".encode(), "sha512")
        self.authenticate(last + ",p=" + base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=False))).decode())
        return self

    def bearer(self, token: str) -> "Session":
        if self.authenticate(f"n,,\1auth=Bearer {token}\1\1", "OAUTHBEARER"):
            self.authenticate("\1")
        return self

    def iam(self, key_id: str, secret: str = "secret", region: str = "us-east-1", agent: str = "test/1") -> "Session":
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{now[:8]}/{region}/kafka-cluster/aws4_request"
        query = {"Action": "kafka-cluster:Connect", "X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": f"{key_id}/{scope}",
                 "X-Amz-Date": now, "X-Amz-Expires": "900", "X-Amz-SignedHeaders": "host"}
        request = f"GET\n/\n{urllib.parse.urlencode(query)}\nhost:localhost\n\nhost\n{hashlib.sha256().hexdigest()}"
        key = b"AWS4" + secret.encode()
        for part in *scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}":
            key = mac(key, part)
        self.authenticate(json.dumps({**query, "version": "2020_10_22", "host": "localhost", "user-agent": agent, "x-amz-signature": key.hex()}),
                          "AWS_MSK_IAM")
        return self

    def wait_for_records(self, topic: str) -> "Session":
        """Sends a Fetch that waits for ten minutes on an empty partition."""
        self.send(1, 4, struct.pack(">iiiib", -1, 600000, 1, 65536, 0) + array([text(topic) + array([struct.pack(">iqi", 0, 0, 65536)])]))
        return self

    def closed(self) -> bool:
        """Fails if a response arrives instead."""
        if not select.select([self.sock], [], [], 0)[0]:
            return False
        with contextlib.suppress(ConnectionError):
            assert not self.sock.recv(1), "the broker has responded"
        return True


def admitted(login: Callable[[], Session]) -> bool:
    with contextlib.suppress(PermissionError, ssl.SSLError, ConnectionResetError, BrokenPipeError), login():
        return True
    return False
