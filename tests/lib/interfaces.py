"""What programs rely on beyond option names: the routes of the registry and the console, and the fixtures' APIs."""
import ast
import re
from pathlib import Path

import registry


def registry_routes(folder):
    """Each as "METHOD /path", with values for its placeholders."""
    text = Path(folder, "src/registry/rest.c").read_text().replace('APICURIO "', '"/apis/registry/v3')
    values = str.maketrans({"#": "1", "$": "absent", "@": "absent", "%": "default", "&": "absent"})
    return [method + " " + (path.translate(values) or "/") for method, path in re.findall(r'\{"([A-Z]+)", "(.*?)", rest_', text)]


def registry_serves(url, route):
    status, body = registry.ask(url, route, {} if route.startswith("P") else None)
    return status != 405 and not re.search("HTTP 404 Not Found|serves only the calls", str(body))


def console_routes(folder):
    text = Path(folder, "src/console/routes.c").read_text()
    return [("GET " if "CALL_GET" in flags else "POST ") + path for path, flags in re.findall(r'\{"(/[\w/-]+)", ([^,]*),', text)]


def console_serves(console, route):
    method, path = route.split()
    response, unknown = (console.http(method, p, '{"cluster": "local"}' if method == "POST" else None) for p in (path, "/unknown"))
    return response.status != 405 and (response.status, response.body) != (unknown.status, unknown.body)


def python_api(folder):
    """Public names, and each parameter with its position and default."""
    def walk(nodes, prefix):
        for node in nodes:
            if not isinstance(node, (ast.ClassDef, ast.FunctionDef)) or re.match("_[^_]", node.name):
                continue
            name = prefix + node.name
            yield name
            if isinstance(node, ast.ClassDef):
                yield from walk(node.body, name + ".")
                yield from (name + "." + a for a in re.findall(r"self\.([a-z]\w*) = ", ast.unparse(node)))
                continue
            a = node.args
            defaults = [None] * (len(a.args) - len(a.defaults)) + a.defaults
            for place, arg, default in [*zip(range(len(a.args)), a.args, defaults, strict=False), *zip("*" * len(a.kwonlyargs), a.kwonlyargs, a.kw_defaults, strict=False)]:
                yield f"{name}({place}: {arg.arg}{' = ' + ast.unparse(default) if default else ''})"
    files = (Path(folder, "packaging/python/moldau", f) for f in ("__init__.py", "pytest_plugin.py"))
    return {entry for f in files for entry in walk(ast.parse(f.read_text()).body, "")}


def fixture_apis(folder):
    def source(path):
        return re.sub(r"/\*.*?\*/|//[^\n]*", "", Path(folder, "packaging", path).read_text(), flags=re.S)
    node, go = source("node/index.d.ts"), source("go/kafkatest.go")
    found = {"python": python_api(folder),
             "node": re.findall(r"\w+\??: [\w\[\]]+|\w+\(|(?:type|interface) \w+", node),
             "java": re.findall(r"public (?:final |synchronized )*(class \w+|[\w<>]+ \w+\(.*?\))", source("java/src/main/java/moldau/junit/KafkaExtension.java")),
             "go": re.findall(r"(?m)^(func (?:\(.*?\) )?[A-Z].*?) \{", go) + re.findall(r"(?m)^type [A-Z]\w*", go)
             + [" ".join(field) for field in re.findall(r"(?m)^\t([A-Z]\w*) +(\S+)", go)]}
    return {language: sorted(set(entries)) for language, entries in found.items()}
