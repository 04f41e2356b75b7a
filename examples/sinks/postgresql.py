"""Inserts each record into a PostgreSQL table exactly once. docs/SINKS.md has the tables and the command.

The transaction that inserts the rows also notes their offsets, and leaves out records whose offsets are already there. It notes every
offset, not only the highest: after a retry or a rebalance, a record can arrive later than those that follow it."""
import base64
import json
import re
import sys

import psycopg  # type: ignore[import-not-found, unused-ignore]
from batches import TIMEOUT_S, Record, Rejected, run, settings

URL, TABLE = settings()
# The topic's name is noted with the record's fingerprint. A row without one stands for a record that is no newer than the row.
NOTE = """INSERT INTO kafka_offsets (sink, topic, partition, "offset")
          SELECT %s, topic, partition, "offset" FROM unnest(%s::text[], %s::int[], %s::bigint[], %s::bigint[]) AS r (topic, partition, "offset", ms)
          WHERE NOT EXISTS (SELECT FROM kafka_offsets AS k WHERE (k.sink, k.topic, k.partition, k."offset") = (%s, split_part(r.topic, ':', 1), r.partition, r."offset")
                            AND extract(epoch FROM k.written) * 1000 >= r.ms)
          ORDER BY 2, 3, 4 ON CONFLICT DO NOTHING RETURNING topic, partition, "offset" """
# Replace this statement with your own. It need not be idempotent.
WRITE = psycopg.sql.SQL("INSERT INTO {} (time, key, value) VALUES (to_timestamp(%s / 1000.0), %s, %s::jsonb)").format(
    psycopg.sql.Identifier(*TABLE.split(".")))
# JSON's escapes of a backslash, of a surrogate pair, and of any other character
ESCAPE = re.compile(r"\\\\|\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}|\\u(?![dD][89a-fA-F])[0-9a-fA-F]{4}")
# The errors that blame a record: its value, a constraint, a trigger or a view's condition.
REFUSALS = (psycopg.DataError, psycopg.IntegrityError, psycopg.errors.ProgramLimitExceeded, psycopg.errors.RaiseException,
            psycopg.errors.WithCheckOptionViolation)
# A blocked statement or a lost server must fail before the listener's --handler-timeout-ms, which would use an attempt. A shorter limit stays.
LIMIT = f"""SELECT set_config('statement_timeout', '{TIMEOUT_S}s', true)
            WHERE current_setting('statement_timeout')::interval NOT BETWEEN '1ms' AND '{TIMEOUT_S}s'"""
TCP = {"keepalives": 1, "keepalives_idle": 5, "keepalives_interval": 5, "keepalives_count": 3, "tcp_user_timeout": TIMEOUT_S * 1000}
connection = None


def key_of(r: Record) -> str | None:
    """A binary integer can be valid UTF-8, but PostgreSQL's text cannot hold its zero bytes."""
    return base64.b64encode(r.key.encode()).decode() if r.key and "\0" in r.key else r.key


def value_of(r: Record) -> str | None:
    """A database in SQL_ASCII takes any character as itself, but not as an escape."""
    return r.text and ESCAPE.sub(lambda m: json.dumps(json.loads(f'"{m[0]}"'), ensure_ascii=False)[1:-1], r.text)


def is_outage(e: psycopg.Error) -> bool:
    """Some of those errors would meet every record."""
    return (isinstance(e, psycopg.errors.CheckViolation) and not e.diag.constraint_name  # the table has no partition for the row yet
            or isinstance(e, psycopg.errors.SequenceGeneratorLimitExceeded)
            or e.diag.source_function in ("GetNewTransactionId", "GetNewMultiXactId"))  # no writes until a vacuum, to avoid a wraparound


def store(batch: list[Record]) -> None:
    global connection
    if connection is None or connection.closed:
        connection = psycopg.connect(URL, autocommit=True, connect_timeout=TIMEOUT_S, client_encoding="UTF8", **TCP)
    records = {(f"{r.topic}:{r.fingerprint}", r.partition, r.offset): r for r in batch}
    try:
        with connection.transaction(), connection.cursor() as cursor:
            cursor.execute(LIMIT)
            new = cursor.execute(NOTE, [TABLE, *map(list, zip(*records, strict=True)), [r.timestamp_ms for r in records.values()], TABLE]).fetchall()
            cursor.executemany(WRITE, [(r.timestamp_ms, key_of(r), value_of(r)) for r in (records[place] for place in new)])
    except REFUSALS as e:
        if is_outage(e):
            raise
        raise Rejected(e) from e
    except psycopg.errors.ReadOnlySqlTransaction:
        connection.close()  # after a failover, the next one may reach the primary
        raise
    if len(new) < len(records):
        print(f"Left out {len(records) - len(new)} of {len(records)} records, which kafka_offsets lists as written to {TABLE}.", file=sys.stderr)


run(store)
