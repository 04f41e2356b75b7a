"""Writes numbered records with acks=all until a line comes in, then says which were acknowledged, as JSON.
writer.py BOOTSTRAP TOPIC [TRANSACTIONAL_ID [LINGER_MS]]: with an id that is not empty, in transactions of ten; only committed ones are told."""
import json
import sys
import threading

from confluent_kafka import KafkaException, Producer

bootstrap, topic, txn = (sys.argv[1:] + [None])[:3]
conf = {"bootstrap.servers": bootstrap, "acks": "all", "enable.idempotence": True, "linger.ms": (sys.argv[4:] or [1])[0], "log_level": 0,
        "reconnect.backoff.max.ms": 500}
end, acked, refused, unconfirmed, renumbered = threading.Event(), [], [], set(), []


class Log:
    """If a new leader refuses one batch in flight and finds a gap before the next, librdkafka starts a new producer epoch and sends all
    unconfirmed records again with new sequence numbers. No broker can recognize those, and Apache Kafka stores them twice, too:
    https://github.com/confluentinc/librdkafka/issues/4953"""

    def log(self, level, pattern, *args):
        line = pattern % args
        if "epoch bump" in line and "skipped sequence numbers" in line:
            renumbered.extend(unconfirmed)


more = {"transactional.id": txn, "transaction.timeout.ms": 60000} if txn else {"debug": "eos", "log_level": 7, "logger": Log()}
p = Producer({**conf, **more})
threading.Thread(target=lambda: (sys.stdin.readline(), end.set()), daemon=True).start()


def told(error, m):
    unconfirmed.discard(int(m.value()))
    (refused if error else acked).append(str(error) if error else int(m.value()))


def in_transactions():
    n = 0
    p.init_transactions()
    while not end.is_set():
        part, before = range(n, n + 10), len(refused)
        n += 10
        try:
            p.begin_transaction()
            for i in part:
                p.produce(topic, str(i), str(i), on_delivery=lambda e, m: refused.append(str(e)) if e else None)
            p.commit_transaction()
            acked.extend(part)
        except KafkaException as e:
            refused.append(str(e))
            if e.args[0].fatal():
                raise
            p.abort_transaction()
        print(n, flush=True)
        assert len(refused) >= before


def plainly():
    n = 0
    while not end.is_set():
        unconfirmed.add(n)
        p.produce(topic, str(n), str(n), on_delivery=told)
        n += 1
        p.poll(0.002)
        if n % 500 == 0:
            print(n, flush=True)
    p.flush(120)


in_transactions() if txn else plainly()
print(json.dumps({"acked": acked, "refused": refused[:5], "renumbered": renumbered}), flush=True)
