"""Compares a tool's output with what Apache Kafka 4.4.0's tool printed for the same arguments. The answers are kept in
tests/peer/answers.json; with RECORD=1 in the environment, Kafka's tools run instead of moldau's and renew them."""
import atexit
import functools
import json
import os

import kafka
from broker import MOLDAU, ROOT, equal, sh

FILE = ROOT + "/tests/peer/answers.json"


@functools.cache
def java():
    tools = kafka.Tools()
    atexit.register(tools.__exit__)
    return tools


def kept(key, ask):
    """Kafka's answer under this key. With RECORD=1, ask() renews it first."""
    with open(FILE) as f:
        answers = json.load(f)
    if os.environ.get("RECORD"):
        answers[key] = ask()
        with open(FILE, "w") as f:
            print(json.dumps(answers, indent=1, sort_keys=True), file=f)
    return answers[key]


def like_kafka(label, tool, *args, mask=str):
    """Returns the output. mask removes what differs from run to run."""
    if not os.environ.get("RECORD"):
        p = sh(MOLDAU, tool, *args, check=False)
    else:
        p = java()(tool, *args) if tool in kafka.Tools.MAIN else sh(kafka.PEER, tool, *args, check=False, env={"LOG_LEVEL": "OFF"})
    said = [p.returncode, *mask(p.stdout).split("\n")]
    equal(said, kept(f"{tool}: {label}", lambda: said), label + p.stderr)
    return p.stdout
