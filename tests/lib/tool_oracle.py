"""Judges a command line by what Apache Kafka's tool does with it: the resulting state, the exit code and standard output."""
import re
import shlex
import threading

import offered
from kafka import Tools
from tool_world import ENDLESS, INPUT

LINES_PER_PROCESS = 1000  # a tool that exits early leaves its client's threads behind
# moldau's messages for the lines that it refuses on purpose, although Kafka's tool exits with 0.
REFUSED_HERE = [
    r"would delete every ACL",
    r"\[dry-run\]. can't be used with option .\[delete",
    r"\[topic-id\]. can't be used",
    r"topic\]. can't be used with option .\[all-(input-)?topics|\[all-topics\]. can't be used with option .\[delete-offsets",
    r"entity name cannot be empty|Topic '' does not exist|(resource|--application-id|--input-topics) must not be",
    r"The cluster id is empty|^get-offsets.*--(topic-)?partitions( ''|= )",
    r"Found multiple arguments for option to-offset|--topic names it twice",
    r"^\S*(producer|share-consumer)[\s\S]*(Invalid topic|InvalidTopicException)|--transactionalId ''",
    r"Unable to instantiate a deserializer|of option max-message-size|write it as name=value|--(by-duration|to-datetime|repeating-keys) takes",
    r"Unknown metadata.version '4\.0\.\D",
    r"\[(members|offsets|state|topology)\]. can't be used with option .\[delete\]|--cluster in a separate command",
    r"^(?=.*--from-file).*-topic[ =][\s\S]*(does not name|TopicException|TopicOrPartitionException|Invalid partition)",
    r"^configs.* ''[\s\S]*must not be specified with --describe",
    r"only the classic group protocol",
    r"^configs.*-config( ''|= )[\s\S]*At least one setting must be named",
]
# Lines that moldau carries out, and Kafka's reasons to refuse them.
ACCEPTED_HERE = [
    (r"^acls(?=.*--cluster).*(?i:prefixed|any|match)", "at least one resource"),
    (r"^acls.*DESCRIBE_CONFIGS", "only supports operations"),
    (r"^acls(?=.*--principal[ =](\S+)).*--allow-principal[ =]\1", "only available if --list"),
    (r"^configs.*--describe", "Topic name is invalid"),
    (r"^topics(?=.*--alter).*--replication-factor", r"Missing required argument .\[partitions"),
    (r"^topics.*--if-exists", "required to describe a topic"),
    (r"-groups", "Invalid partition ' 1'"),
    (r"^s\w+-groups", "Duplicate key"),
    (r"^streams-application-reset.*(-topics '|'--\w+-topics=|-topics= )", "Invalid topic specified|topics are not found"),
    (r"--broker-list", "not a recognized option"),
    (r"kafka.tools.DefaultMessageFormatter", "DefaultMessageFormatter"),
]
# If a line changes something, no warning excuses the loss of one of these values.
NEVER_DROPPED = re.compile(r"--(topic|group|user|client|broker|ip|name|entity-name|add-config.*|application-id|to-offset|shift-by|.*-principal)")
# Lines with the same effect and exit code, but another output.
PRINTED_OTHERWISE = r"--version$|--print-metrics|--add-scram|^dump-log.*--remote-log-metadata-decoder|^acls.*--principal '"


class KafkaTools:
    """Kafka's tools on a world, in a Java process that is replaced when a tool does not end or may have left a consumer behind."""

    def __init__(self, world):
        self.world, self.java, self.lines, self.helps = world, None, 0, {}

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        if self.java:
            self.java.__exit__()
        self.java, self.lines = None, 0

    def run(self, *words):
        if not self.java:
            self.java = Tools(self.world.dir, INPUT)
            self.java("topics", "--list", "--bootstrap-server", self.world.values["B"])  # loading classes would use up a short timeout
        limit = threading.Timer(self.world.limit_s(words[0]), self.java.process.kill)
        limit.start()
        try:
            p = self.java(*words)
            self.lines += LINES_PER_PROCESS if re.search("share-consumer|consumer-perf|verifiable|replica", words[0]) and "--help" not in words else 1
            if words[0] == "replica-verification" and "process is started" in p.stdout:  # its main returns, and its threads go on
                return ENDLESS, "", ""
            return p.returncode, p.stdout, p.stderr
        except ValueError:
            self.lines = LINES_PER_PROCESS
            return ENDLESS, "", ""
        finally:
            limit.cancel()
            if self.lines >= LINES_PER_PROCESS:
                self.__exit__()

    def help(self, command):
        if command not in self.helps:
            self.helps[command] = "".join(self.run(*offered.invocation(command), "--help")[1:])
        return self.helps[command]

    def play(self, words):
        return self.world.play(words, self.run)


def has_failed(outcome):
    """Kafka's tools for groups, its console producer and delete-records exit with 0 after an error."""
    return outcome.code > 0 or bool(re.search(r"(?m)^Error: |\sError: |^partition: \S+\terror: ", outcome.stdout))


def printed(words, outcome):
    """Standard output, without measurements, and without an order that Kafka takes from a hash table or from the broker."""
    text = re.sub(r"(?<=topics \[).*(?=\])", lambda m: ", ".join(dict.fromkeys(m[0].split(", "))), outcome.stdout)  # a repeated topic
    if re.search("perf|latency|verifiable", words[0]) or re.search(r"Duration|LastFetchTimestamp|HighWatermark", text):
        text = re.sub(r"[\d.]+ *|Infinity|NaN", "N", text)
    lines = [line for line in text.split("\n") if line]
    if "verifiable" in words[0]:  # the order of fields and the number of polls vary
        return {frozenset(re.split("[{,}]", line)) for line in lines}
    if words[0] == "acls":  # a repeated selector is listed again
        return set(map(str.strip, lines))
    return sorted(map(str.strip, lines)) if re.search("groups|consumer", words[0]) or "groups" in words else lines


def effects(outcome):
    """The changes, without the groups that a client makes up for itself."""
    return [change for change in outcome.changes if not re.search("'(console-consumer-ID|perf-consumer-[0-9]+|test-group-TIME)'", change)]


def agree(words, ours, theirs):
    if ours.code not in (0, 1, 2, ENDLESS) or effects(ours) != effects(theirs):
        return False
    if has_failed(theirs) and ours.code > 0:
        return True
    return ours.code == theirs.code and printed(words, ours) == printed(words, theirs)


def plain_form(words, warnings, changes):
    """The line without exact repeats, and without what moldau has said that it ignores."""
    items = []
    for word in words:
        if items and len(items[-1]) == 1 and items[-1][0].startswith("--") and not word.startswith("--"):
            items[-1].append(word)
        else:
            items.append(word.split("=", 1) if word.startswith("--") else [word])
    kept = [item for i, item in enumerate(items) if item not in items[i + 1:]
            and not (re.search(f"WARNING: {re.escape(item[0])} has no effect (?!on a group)", warnings) and not (changes and item[0] == "--dry-run"))
            and not (f"WARNING: {item[0]} is given more" in warnings and not (changes and NEVER_DROPPED.fullmatch(item[0]))
                     and any(later[0] == item[0] for later in items[i + 1:]))]
    return [word for item in kept for word in item]


def difference(words, ours, ask):
    """Describes how moldau's outcome differs from ask(words), Kafka's. Returns None if it does not, or only as docs/TOOLS.md says."""
    theirs = ask(words)
    if not agree(words, ours, theirs) and (has_failed(theirs) and (ours.code <= 0 or ours.changes) or "more than once" in ours.stderr):
        words = plain_form(words, ours.stderr, ours.changes and not re.search("perf|latency|verifiable|console-", words[0]))
        theirs = ask(words)
    if agree(words, ours, theirs) or is_deliberate(words, ours, theirs):
        return None
    return f"{shlex.join(words)!r}\n  moldau: {str(ours)[:600]}\n  Kafka:  {str(theirs)[:600]}"


def is_deliberate(words, ours, theirs):
    line = shlex.join(words)
    if ours.code in (1, 2) and not ours.changes:
        return any(re.search(text, line + "\n" + ours.stderr + ours.stdout) for text in REFUSED_HERE)
    if ours.code == 1:  # Kafka's streams-groups deletes no group if one is missing
        return words[0] == "streams-groups" and has_failed(theirs) and "deleted successfully" in ours.stdout
    if ours.code == 0 and has_failed(theirs):
        return any(re.search(typed, line) and re.search(text, theirs.stderr + theirs.stdout) for typed, text in ACCEPTED_HERE)
    if "--from-latest" in words:  # librdkafka commits no position before the first record
        return ours.code == theirs.code and effects(ours) == [change for change in effects(theirs) if not change.startswith("+ offset")]
    return ours.code == theirs.code and effects(ours) == effects(theirs) and bool(re.search(PRINTED_OTHERWISE, line))
