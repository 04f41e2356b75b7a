"""Compares a tool's output with what Apache Kafka 4.3.1's tool printed for the same arguments. The answers are kept in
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


def like_kafka(label, tool, *args, mask=str):
    """Returns the output. mask removes what differs from run to run."""
    with open(FILE) as f:
        answers = json.load(f)
    if not os.environ.get("RECORD"):
        p = sh(MOLDAU, tool, *args, check=False)
    else:
        p = java()(tool, *args) if tool in kafka.Tools.MAIN else sh(kafka.PEER, tool, *args, check=False, env={"LOG_LEVEL": "OFF"})
        answers[f"{tool}: {label}"] = [p.returncode, *mask(p.stdout).split("\n")]
        with open(FILE, "w") as f:
            print(json.dumps(answers, indent=1, sort_keys=True), file=f)
    equal([p.returncode, *mask(p.stdout).split("\n")], answers[f"{tool}: {label}"], label + p.stderr)
    return p.stdout
