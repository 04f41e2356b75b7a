"""The recorded answers of other implementations. RECORD=1 renews them; Confluent's need the classes of its schema registry 8.3.1, with
their dependencies, in CLASSPATH."""
import hashlib
import json
import os
import sys

import install
from broker import sh

HERE = os.path.dirname(os.path.abspath(__file__))
PACKAGES = ["fastavro==1.16.0", "grpcio-tools==1.86.1", "protobuf==7.37.1", "googleapis-common-protos==1.76.1", "jsonschema==4.26.0", "msgpack==1.2.4"]


def recorded(label, questions, command):
    text = json.dumps(questions)
    digest = hashlib.sha256(text.encode()).hexdigest()
    with open(HERE + "/answers.json") as f:
        kept = json.load(f)
    if os.environ.get("RECORD"):
        kept[label] = {"questions": digest, "answers": json.loads(sh(*command(), stdin=text, timeout=600))}
        with open(HERE + "/answers.json", "w") as f:
            print(json.dumps(kept, indent=0, sort_keys=True), file=f)
    assert kept[label]["questions"] == digest, "the questions have changed; renew the answers with RECORD=1"
    return kept[label]["answers"]


def confluent(label, questions):
    return recorded("Confluent: " + label, questions, lambda: ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", HERE + "/Confluent.java"])


def libraries(label, questions):
    def fetch(d):
        sh(os.path.realpath(sys.executable), "-m", "venv", d)
        sh(d + "/bin/pip", "install", "-q", "--disable-pip-version-check", "--no-compile", *PACKAGES, timeout=600)
    return recorded("libraries: " + label, questions, lambda: [install.once("schemas", repr(PACKAGES), fetch) + "/bin/python3", HERE + "/libraries.py"])
