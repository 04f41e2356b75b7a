"""The client matrix: the same scenario through clients that nobody here wrote, each installed from its registry at a
pinned version."""
import os
import subprocess
import threading

import install
from install import HERE


def clients():
    """Name, command, more environment."""
    py = install.python()
    yield "confluent-kafka 2.11.1 (Python)", [py, HERE + "/confluent_scenario.py"], {}
    yield "kafka-python 2.2.15", [py, HERE + "/kafka_python_scenario.py"], {}
    yield "Java 4.4.0", install.java(), {}
    yield "franz-go 1.17.1 and Sarama 1.43.3 (Go)", [install.go() + "/scenario"], {}
    yield ("kafkajs 2.2.4 and confluent-kafka-javascript 1.10.1", ["node", HERE + "/js/main.js"],
           {"NODE_PATH": install.node() + "/node_modules"})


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
    else:
        return steps
    print("  " + steps[-1], flush=True)
    return steps
