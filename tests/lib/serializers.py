"""Confluent's and Apicurio's unmodified serializers, behind one program for each language in tests/registry.

A program takes the registry's URL and the path of schemas.json. For each input line "ACTION FORMAT TOPIC ARGUMENT" it makes a new client and
prints one line. The actions register, lookup and latest find the schema in these ways and turn JSON into hex; read does the reverse."""
import json
import os
import shutil
import sys

import install
from broker import ROOT, equal, sh

HERE = ROOT + "/tests/registry"
FORMATS = "avro", "protobuf", "json"
# Apicurio's settings for Protobuf records that begin with message indexes, as Confluent's do, rather than with a name.
INDEXES = {"serde.send-type-ref": "false", "serde.send-indexes": "true", "serde.read-type-ref": "false", "serde.read-indexes": "true"}


def python():
    packages = ["confluent-kafka[avro,json,protobuf]==2.16.2"]

    def fetch(d):
        sh(os.path.realpath(sys.executable), "-m", "venv", d)
        sh(d + "/bin/pip", "install", "-q", "--disable-pip-version-check", "--no-compile", *packages, timeout=900)
    return [install.once("serializers-python", repr(packages) + sys.version, fetch) + "/bin/python3", HERE + "/serdes.py"]


def javascript():
    def fetch(d):
        shutil.copy(package.name, d)
        sh("npm", "install", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", d, timeout=900)
    with open(HERE + "/js/package.json") as package:
        return ["env", f"NODE_PATH={install.once('serializers-js', package.read(), fetch)}/node_modules", "node", HERE + "/js/serdes.js"]


def go():
    return [install.go_program("serializers-go", HERE + "/go") + "/scenario"]


def apicurio(settings):
    d = install.with_pom("registry/apicurio")
    return install.java_command(d + "/libs", d) + [f"-Dapicurio.registry.{k}={v}" for k, v in settings.items()] + ["Serdes"]


def run(registry, command, lines):
    return sh(*command, registry.url, HERE + "/schemas.json", stdin="\n".join(lines) + "\n", timeout=600).splitlines()


def exchange(registry, programs):
    """Each program of {language: command} writes in all formats and ways, and reads what all have written."""
    reads, values = [], []
    for language, command in programs.items():
        value = '{"item":"%s","price":{"cents":250}}' % language
        written = run(registry, command, [f"{action} {f} {language}-{f} {value}" for action in ("register", "lookup", "latest") for f in FORMATS])
        equal(len(written), 9, language)
        equal([line for line in written if line.startswith("failed")], [], language)
        for f, data in zip(FORMATS * 3, written, strict=False):
            latest = registry.ok(f"GET /subjects/{language}-{f}-value/versions/latest")
            equal((latest["version"], latest["id"], latest["schemaType"]), (1, int(data[:10], 16), f.upper()), language)
            reads.append(f"read {f} {language}-{f} {data}")
            values.append(json.loads(value))
    for language, command in programs.items():
        read = run(registry, command, reads)
        equal([(asked, line) for asked, line in zip(reads, read, strict=False) if line.startswith("failed")], [], language)
        equal([json.loads(line) for line in read], values, language)
    assert registry.ok("GET /subjects/shop%2Fmoney.proto/versions/1/referencedby")
