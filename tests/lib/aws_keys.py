"""The services that hand out AWS keys, as one mock that fails on demand. Its keys fit s3.Mock."""
import datetime
import hashlib
import http.server
import json
import os
import tempfile
import threading
import time
from pathlib import Path

import s3

ROLE = "arn:aws:iam::123456789012:role/r"
SOURCES = "web", "role", "container", "instance", "sso"
for name in "PROFILE", "CA_BUNDLE", "WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_RELATIVE_URI", "CONTAINER_CREDENTIALS_FULL_URI":
    os.environ.pop("AWS_" + name, None)  # no test uses the machine's own identity


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *args):
        pass

    def key(self):
        keys, end = self.server, time.time() + self.server.life_s
        keys.issued += 1
        key = {"AccessKeyId": s3.KEY, "SecretAccessKey": s3.SECRET, "SessionToken": "token%d" % keys.issued,
               "Expiration": datetime.datetime.fromtimestamp(end, datetime.timezone(datetime.timedelta(hours=-8))).isoformat()}
        if "Action=" in self.path:
            return "<Credentials>%s</Credentials>" % "".join("<%s>%s</%s>" % (k, v, k) for k, v in key.items())
        if self.path.startswith("/federation"):
            return json.dumps({"roleCredentials": {**{k[0].lower() + k[1:]: v for k, v in key.items()}, "expiration": int(end * 1000)}})
        return json.dumps(key)

    def response(self, body):
        if fault := self.server.fault():
            form = "<Error><Code>%s</Code><Message>as the mock says\nsecond line</Message></Error>" if "Action=" in self.path else '{"__type": "aws#%s"}'
            return fault[0], form % fault[1]
        if self.path == "/token":
            assert json.loads(body) == {"grantType": "refresh_token", "clientId": "id", "clientSecret": "secret", "refreshToken": "first"}, body
            return 200, json.dumps({"accessToken": "renewed", "expiresIn": 3600, "refreshToken": "second"})
        if self.path.endswith(("/api/token", "/security-credentials/")):
            return 200, "name"
        if self.path.endswith("/region") or self.headers["x-amz-sso_bearer_token"] == "expired":
            return 401, ""
        return 200, self.key()

    def serve(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        with self.server.lock:
            self.server.requests.append(self.headers)
            status, text = self.response(body)
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_PUT = do_POST = serve


class Keys(http.server.ThreadingHTTPServer):
    """fault() returns None or (status, code). tls is an ssl.SSLContext."""

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = "%s://127.0.0.1:%d" % ("https" if tls else "http", self.server_port)
        self.fault, self.life_s, self.issued, self.requests, self.lock = lambda: None, 3600, 0, [], threading.Lock()
        self.home = tempfile.TemporaryDirectory(prefix="moldau-keys-")
        self.token, self.config = Path(self.home.name, "token"), Path(self.home.name, "config")
        self.sso = Path(self.home.name, ".aws/sso/cache", hashlib.sha1(b"us").hexdigest() + ".json")
        os.makedirs(self.sso.parent)
        self.token.write_text("a-token\n")
        self.sso.write_text(json.dumps({"accessToken": "expired", "expiresAt": "2020-01-01T00:00:00Z", "clientId": "id", "clientSecret": "secret",
                                        "refreshToken": "first"}))
        self.config.write_text("[profile base]\naws_access_key_id = base\naws_secret_access_key = base\n"
                               "[profile sso]\nsso_session = us\nsso_account_id = 1\nsso_role_name = r\n"
                               f"[sso-session us]\nsso_start_url = {self.url}\nsso_region = eu-west-1\n"
                               f"[profile orphan]\nrole_arn = {ROLE}\nsource_profile = missing\n"
                               f"[profile role]\nrole_arn = {ROLE}\nsource_profile = base\n")
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def fail(self, *faults):
        """The next requests fail in these ways. Returns those that are left."""
        left = list(faults)
        self.fault = lambda: left and left.pop(0)
        return left

    def env(self, store, source="web", url=None):
        url = url or self.url
        ways = {"web": {"AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token), "AWS_ROLE_ARN": ROLE},
                "container": {"AWS_CONTAINER_CREDENTIALS_FULL_URI": url + "/key", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(self.token)},
                "instance": {"AWS_EC2_METADATA_DISABLED": "false"}}
        return {**store.env, "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "HOME": self.home.name, "AWS_CONFIG_FILE": str(self.config),
                **{"AWS_ENDPOINT_URL_" + service: url for service in ("STS", "SSO", "SSO_OIDC")},
                "AWS_EC2_METADATA_DISABLED": "true", "AWS_EC2_METADATA_SERVICE_ENDPOINT": url, **ways.get(source, {"AWS_PROFILE": source})}

    def __exit__(self, *exc):
        self.shutdown()
        self.server_close()
        self.home.cleanup()
