"""A schema registry under test."""
import concurrent.futures
import http.client
import json
import subprocess
import tempfile

from broker import MOLDAU, equal, output_in, sh

PATIENT = "--timeout-ms", "100000"


def ask(url, line, body=None, headers=None):
    """Sends "METHOD /path". Returns the status and the response, parsed if it is JSON."""
    connection = http.client.HTTPConnection(url.split("//")[1], timeout=120)
    try:
        connection.request(*line.split(), json.dumps(body).encode() if isinstance(body, dict) else body,
                           {"Content-Type": "application/vnd.schemaregistry.v1+json", **(headers or {})})
        response = connection.getresponse()
        text = response.read().decode()
    finally:
        connection.close()
    try:
        return response.status, json.loads(text)
    except ValueError:
        return response.status, text


def record(name, *fields, **more):
    """A request with an Avro record. A field is "name:type", or "name:type=default" with the default in JSON."""
    def field(text):
        declaration, _, default = text.partition("=")
        return dict(zip(("name", "type"), declaration.split(":"), strict=False), **({"default": json.loads(default)} if default else {}))
    return {"schema": json.dumps({"type": "record", "name": name, "fields": [field(f) for f in fields]}), **more}


def create_topic(bootstrap, *settings, partitions=1):
    options = [f"--config={s}" for s in settings or ["cleanup.policy=compact"]]
    sh(MOLDAU, "topics", "--bootstrap-server", bootstrap, "--create", "--topic", "_schemas", "--partitions", str(partitions), *options)


def read_topic(bootstrap):
    """A list of [key, value]. A tombstone's value is empty."""
    text = sh("kcat", "-m", "100", "-b", bootstrap, "-C", "-t", "_schemas", "-e", "-q", "-K", "\t", "-X", "fetch.wait.max.ms=10")
    return [line.split("\t") for line in text.splitlines()]


def write_topic(bootstrap, records):
    sh("kcat", "-m", "100", "-b", bootstrap, "-P", "-t", "_schemas", "-Z", "-K", "\t", "-z", "lz4", stdin="".join(f"{k}\t{v}\n" for k, v in records))


def race(bootstrap, registries, n, meanwhile=lambda i: None):
    """Registers n schemas under one subject through all registries at once, and checks that the topic has each exactly once."""
    def register(i):
        meanwhile(i)
        given = registries[i % len(registries)].ok("POST /subjects/raced/versions", record("R", f"f{i}:int=0"))
        assert f'"f{i}"' in registries[(i + 1) % len(registries)].ok(f"GET /schemas/ids/{given['id']}")["schema"]
        return given["id"], given["version"]
    with concurrent.futures.ThreadPoolExecutor(2 * len(registries)) as pool:
        given = sorted(pool.map(register, range(n)))
    equal(given, [(i + 1, i + 1) for i in range(n)])
    equal([(v["id"], v["version"]) for v in (json.loads(value) for _, value in read_topic(bootstrap))], given)


class Registry:
    def __init__(self, bootstrap, *args, binary=MOLDAU):
        if not any(a.startswith("--timeout-ms") for a in args):
            args += PATIENT
        self.log = tempfile.TemporaryFile("a+")
        self.process = subprocess.Popen([binary, "registry", "--bootstrap-server", bootstrap, "--listen", "127.0.0.1:0", *args],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self.log, text=True)
        first = self.process.stdout.readline()
        assert first, self.log_text()
        self.url = first.split()[-1]

    def ask(self, line, body=None, headers=None):
        return ask(self.url, line, body, headers)

    def ok(self, line, body=None):
        status, response = self.ask(line, body)
        equal(status, 200, f"{line}: {response}")
        return response

    def register(self, subject, body):
        return self.ok(f"POST /subjects/{subject}/versions", body)["id"]

    def catch_up(self):
        """If the cluster is slow, lists come from memory. A lookup that finds nothing always waits for it."""
        equal(self.ask("GET /subjects/no-such-subject/versions")[0], 404)

    def log_text(self):
        return output_in(self.log)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        if exc[0] and exc[0] is not SystemExit:
            self.kill()
            print("    | " + self.log_text()[-3000:].replace("\n", "\n    | "))
        elif self.process.returncode is None:
            self.process.terminate()
            equal(self.process.wait(60), 0, self.log_text()[-3000:])
