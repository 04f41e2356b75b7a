"""S3 under test: a mock that checks signatures and digests and fails on demand, moto, and SeaweedFS."""
import base64
import contextlib
import hashlib
import http.server
import json
import os
import re
import threading
import urllib.parse
import urllib.request
from pathlib import Path
from xml.sax.saxutils import escape

import databases
import install
from aws4 import mac
from broker import free_port, sh
from wire import crc32c

KEY, SECRET = "AKIDTEST", "a-secret-for-tests"
PAGE = 3  # objects in one page of a listing


def environment(url, **more):
    return {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_REGION": "eu-west-1", "AWS_ENDPOINT_URL_S3": url, "no_proxy": "*",
            "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, **more}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def log_message(self, *args):
        pass

    def reply(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in dict(headers, Content_Length=len(body)).items():
            self.send_header(name.replace("_", "-"), str(value))
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if self.fault == "half" else body)

    def refuse(self, status, code):
        moved = {"X_Amz_Bucket_Region": "ap-south-1"} if status == 301 else {}
        self.reply(status, b"<Error><Code>%s</Code><Message>as the mock says</Message></Error>" % code.encode(), **moved)

    def is_signed(self, path, query):
        key, scope, names, signature = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(\w+)/(\S+), SignedHeaders=(\S+), Signature=(\w+)",
                                                    self.headers["Authorization"]).groups()
        quote = urllib.parse.quote
        whole = "\n".join((self.command, quote(path), "&".join("%s=%s" % (k, quote(v, safe="")) for k, v in sorted(query.items())),
                           *("%s:%s" % (n, self.headers[n]) for n in names.split(";")), "", names, self.headers["x-amz-content-sha256"]))
        k = ("AWS4" + SECRET).encode()
        for part in scope.split("/"):
            k = mac(k, part)
        wanted = mac(k, "\n".join(("AWS4-HMAC-SHA256", self.headers["x-amz-date"], scope, hashlib.sha256(whole.encode()).hexdigest()))).hex()
        return (key, signature) == (self.server.key, wanted) and all(n.lower() in names.split(";") for n in self.headers if n.lower().startswith("x-amz"))

    def listing(self, query):
        keys = sorted(k for k in self.server.objects if k.startswith(query["prefix"]) and k > query.get("continuation-token", ""))
        page = "".join("<Contents><Key>%s</Key><Size>%d</Size></Contents>" % (escape(k), len(self.server.objects[k])) for k in keys[:PAGE])
        more = "true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>" % escape(keys[PAGE - 1]) if keys[PAGE:] else "false</IsTruncated>"
        self.reply(200, ("<ListBucketResult><IsTruncated>%s%s</ListBucketResult>" % (more, page)).encode())

    def get(self, data):
        if "Range" not in self.headers:
            return self.reply(200, data)
        first, last = map(int, self.headers["Range"][6:].split("-"))
        if first >= len(data):
            return self.refuse(416, "InvalidRange")
        return self.reply(206, data[first:last + 1], Content_Range="bytes %d-%d/%d" % (first, min(last, len(data) - 1), len(data)))

    def put(self, key, body):
        arrived, crc = body + b"x" * (self.fault == "damage"), self.headers["x-amz-checksum-crc32c"]
        if (crc and self.server.refuses_crc) or (self.headers["If-None-Match"] and self.server.refuses_conditions):
            return self.refuse(501, "NotImplemented")
        if base64.b64decode(crc or self.headers["Content-MD5"]) != (crc32c(arrived).to_bytes(4, "big") if crc else hashlib.md5(arrived).digest()):
            return self.refuse(400, "BadDigest")
        if self.headers["If-None-Match"] == "*" and key in self.server.objects and not self.server.ignores_conditions:
            return self.refuse(412, "PreconditionFailed")
        self.server.objects[key], self.server.headers[key] = body, self.headers
        return None if self.fault == "lose" else self.reply(200)

    def serve(self):
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        url = urllib.parse.urlsplit(self.path)
        path, query = urllib.parse.unquote(url.path), dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        bucket, _, key = path[1:].partition("/")
        if self.server.needs_bucket_in_host:
            bucket, key = self.headers["Host"].partition(".")[0], path[1:]
        with self.server.lock:
            self.fault = self.server.fault(self.command, key)
            self.close_connection = self.fault in ("lose", "half")
            if self.fault == "no route":
                self.reply(404, b"404 page not found\n")
            elif not self.is_signed(path, query):
                self.refuse(403, "SignatureDoesNotMatch")
            elif bucket != "bucket":
                self.refuse(404, "NoSuchBucket")
            elif isinstance(self.fault, tuple):
                self.refuse(*self.fault)
            elif self.command == "PUT":
                self.put(key, body)
            elif self.command == "DELETE":
                self.server.objects.pop(key, None)
                self.reply(204)
            elif not key:
                self.listing(query)
            elif key in self.server.objects:
                self.get(self.server.objects[key])
            else:
                self.refuse(404, "NoSuchKey")

    do_GET = do_PUT = do_DELETE = serve


class Mock(http.server.ThreadingHTTPServer):
    """It has one bucket, named "bucket". fault(method, key) returns None, (status, code), "damage" for a body that arrives changed,
    "lose" for a put whose response is lost, "half" for a response that breaks off, or "no route" for a gateway's own 404."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects, self.headers, self.lock, self.fault = {}, {}, threading.Lock(), lambda method, key: None
        self.key, self.url = KEY, "http://127.0.0.1:%d" % self.server_port
        self.env, self.refuses_crc, self.ignores_conditions = environment(self.url), False, False
        self.refuses_conditions = self.needs_bucket_in_host = False
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, request, address):
        with contextlib.suppress(ConnectionError):  # the client was killed
            raise  # noqa: PLE0704

    def __exit__(self, *exc):
        self.shutdown()
        self.server_close()


class Moto(databases.Process):
    def __init__(self, log):
        port = free_port()
        self.url = "http://127.0.0.1:%d" % port
        self.env = environment(self.url, AWS_REGION="us-east-1")
        super().__init__([install.moto(), "-m", "moto.server", "-H", "127.0.0.1", "-p", str(port)], log)
        self.until("moto", lambda: "Running on" in self.text())

    def request(self, method, path, body="", header="Content-Type: application/xml"):
        return sh("curl", "-sS", "--fail-with-body", "--noproxy", "*", "-X", method, "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", KEY + ":" + SECRET,
                  "-H", header, *(["-d", body] if body else []), self.url + "/" + path)


class SeaweedFS(databases.Server):
    def prepare(self):
        self.user = {}
        self.url = "http://127.0.0.1:%d" % self.port
        self.aws = environment(self.url)
        identity = {"name": "test", "credentials": [{"accessKey": KEY, "secretKey": SECRET}], "actions": ["Admin", "Read", "Write", "List"]}
        Path(self.dir, "s3.json").write_text(json.dumps({"identities": [identity]}))
        Path(self.dir, "data").mkdir()
        ports = ["-%s=%d" % (name, free_port()) for name in ("master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port",
                                                             "filer.port.grpc", "s3.port.grpc")]
        self.command = [databases.conda("seaweedfs", "seaweedfs=4.18") + "/bin/weed", "server", "-dir=data", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                        "-master.telemetry=false", *ports, "-s3", "-s3.port=%d" % self.port, "-s3.port.iceberg=0", "-s3.config=s3.json",
                        "-master.volumeSizeLimitMB=64", "-volume.max=64", "-volume.preStopSeconds=0", "-filer.localSocket=filer.sock",
                        "-s3.localSocket=s3.sock"]

    def ping(self):
        return databases.http.open(self.url + "/status", timeout=10).status == 200
