"""The part of a Kafka Connect worker's REST API that the console uses. long-console-connect.test has Apache's worker."""
import http.server
import json
import threading
import urllib.parse

from broker import free_port


class Worker:
    """connectors maps a name to {"config", "state", "trace"}. Only the plugin Known is described."""

    def __init__(self, connectors):
        self.connectors, self.changes, self.port = connectors, [], free_port()
        self.url = f"http://127.0.0.1:{self.port}"

    def status(self, name):
        x = self.connectors[name]
        task = {"id": 0, "state": x["state"], "worker_id": "127.0.0.1:1", **({"state": "FAILED", "trace": x["trace"]} if x.get("trace") else {})}
        return {"name": name, "type": "sink", "connector": {"state": x["state"], "worker_id": "127.0.0.1:1"}, "tasks": [task]}

    def answer(self, method, path, body):
        _, kind, name, what = ([urllib.parse.unquote(x) for x in path.split("?")[0].split("/", 3)] + ["", ""])[:4]
        if kind == "connector-plugins":
            return (200, [{"name": "pin", "type": "PASSWORD"}, {"name": "table", "type": "STRING", "documentation": "Where rows go."}]) if name == "Known" else (404, {})
        if not name:
            return 200, {n: {"status": self.status(n)} for n in self.connectors}
        if name not in self.connectors:
            return 404, {"message": f"Connector {name} not found"}
        x = self.connectors[name]
        if method == "GET":
            return 200, x["config"] if what == "config" else self.status(name)
        self.changes.append((method, name, what))
        if what == "config" and "invalid" in body.decode():
            return 400, {"message": "Connector configuration is invalid: " + ", ".join(json.loads(body).values())}
        x.update({"config": {"config": json.loads(body or "{}"), "trace": None}, "pause": {"state": "PAUSED"}, "resume": {"state": "RUNNING"}}.get(what, {"trace": None}))
        return (200, x) if what == "config" else (202, None)

    def __enter__(self):
        worker = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def serve(self):
                status, result = worker.answer(self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
                self.send_response(status)
                self.end_headers()
                self.wfile.write(b"" if result is None else json.dumps(result).encode())
            do_GET = do_PUT = do_POST = serve

            def log_message(self, *args):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *exc):
        self.server.shutdown()
        self.server.server_close()
