"""Members of streams groups, as raw requests."""
from broker import equal, until

NO_TASKS = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}


def sub(name, sources=(), reads=(), writes=(), stores=(), **more):
    """A subtopology. Internal topics are names, or dictionaries with more fields."""
    def internal(topics):
        return [t if isinstance(t, dict) else {"name": t} for t in topics]
    return dict(subtopology_id=name, source_topics=sources, repartition_source_topics=internal(reads), repartition_sink_topics=writes,
                state_changelog_topics=internal(stores), **more)


def joining(*subs, epoch=0):
    return dict(NO_TASKS, member_epoch=0, rebalance_timeout_ms=600000, topology={"epoch": epoch, "subtopologies": subs})


def describe(w, group, version=1, **more):
    return w.call(89, version, group_ids=[group], **more)["groups"][0]


def wait_for_coordinator(w):
    until("the coordinator", lambda: w.call(10, 3, key=b"none")["error_code"] == 0 and describe(w, b"none")["error_code"] == 69)


class Member:
    """Takes and releases tasks at once, and reports them in its next heartbeat."""

    def __init__(self, w, group, name, *subs, **always):
        self.w, self.subs, self.epoch, self.tasks = w, subs, 0, NO_TASKS
        self.always = {"group_id": group, "member_id": name, "process_id": name, **always}

    def beat(self, version=1, **fields):
        usual = dict(self.tasks, member_epoch=self.epoch) if self.epoch > 0 else joining(*self.subs)
        r = self.w.call(88, version, **{**self.always, **usual, **fields})
        if not r["error_code"]:
            self.epoch = r["member_epoch"]
            self.always["endpoint_information_epoch"] = r["endpoint_information_epoch"]
            if r["active_tasks"] is not None:
                self.tasks = {k: r[k] for k in NO_TASKS}
        return r

    def settle(self):
        until("tasks", lambda: equal(self.beat()["error_code"], 0) or self.tasks["active_tasks"])
        return self

    def commit(self, topic, partition, offset=1, epoch=None, version=9):
        r = self.w.call(8, version, group_id=self.always["group_id"], member_id=self.always["member_id"],
                        generation_id_or_member_epoch=epoch or self.epoch,
                        topics=[{"name": topic, "partitions": [{"partition_index": partition, "committed_offset": offset}]}])
        return r["topics"][0]["partitions"][0]["error_code"]
