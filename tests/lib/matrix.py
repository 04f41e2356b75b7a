"""The client matrix: the same scenario through clients that nobody here wrote, each installed from its registry at a
pinned version."""
import os
import subprocess
import threading

import install
from install import HERE

# For each name, a function that installs the client, and returns its command and more environment.
CLIENTS = {
    "confluent-kafka 2.16.2 (Python)": lambda: ([install.python(), HERE + "/confluent_scenario.py"], {}),
    "kafka-python 3.0.13": lambda: ([install.python(), HERE + "/kafka_python_scenario.py"], {}),
    "Java 4.4.0": lambda: (install.java(), {}),
    "franz-go 1.22.6 and Sarama 1.63.0 (Go)": lambda: ([install.go() + "/scenario"], {}),
    "kafkajs 2.2.4 and confluent-kafka-javascript 1.11.1": lambda: (["node", HERE + "/js/main.js"], {"NODE_PATH": install.node() + "/node_modules"}),
}


def check(steps):
    failed = [step for step in steps if step.startswith("FAIL ")]
    assert not failed, "\n".join(failed)


def run(command, bootstrap, prefix, env, seconds=300, seen=lambda step: None):
    """Its steps: lines that begin with "ok " or "FAIL ". seen is called with each."""
    p = subprocess.Popen(command + [bootstrap, prefix], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=dict(os.environ, **env))
    late, err, steps = threading.Event(), [], []
    timer = threading.Timer(seconds, lambda: (late.set(), p.kill()))
    reader = threading.Thread(target=lambda: err.append(p.stderr.read()))
    timer.start()
    reader.start()
    for line in p.stdout:
        if line.startswith(("ok ", "FAIL ")):
            steps.append(line.rstrip("\n"))
            print("  " + steps[-1], flush=True)
            seen(steps[-1])
    p.wait()
    timer.cancel()
    reader.join()
    if late.is_set():
        steps.append("FAIL ended: not in %d s" % seconds)
    elif not steps:
        steps.append("FAIL start: " + err[0][-500:])
    elif p.returncode and all(step.startswith("ok ") for step in steps):
        steps.append("FAIL exit code %d: %s" % (p.returncode, err[0][-500:]))
    else:
        return steps
    print("  " + steps[-1], flush=True)
    return steps
