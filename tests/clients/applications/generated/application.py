"""An application that is assembled from the building blocks in its arguments. `score.py` lists them, and the bugs.

It is correct unless an argument is a bug. It exits on any error that its blocks do not handle. Some blocks and bugs
appear only in `verdicts.rs`, which checks what `chaos` reports about them.
"""

import itertools
import json
import os
import signal
import socket
import sqlite3
import struct
import sys
import threading
import time
import traceback
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path

from confluent_kafka import OFFSET_STORED, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from confluent_kafka import ConsumerGroupTopicPartitions as GroupPartitions
from confluent_kafka.admin import AdminClient

WORDS = set(sys.argv[1:])
DIRECTORY = Path(os.environ["FENCEPOST_DIR"])
CLIENT = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "metadata.recovery.strategy": "none"}
LEASE_SECONDS = 600 if "long-lease" in WORDS else 3
NUMBERS = itertools.count()

State = dict[str, str]
Partition = tuple[str, int]


def has(*words: str) -> bool:
    return not WORDS.isdisjoint(words)


def text(data: str | bytes | None) -> str:
    return data.decode(errors="replace") if isinstance(data, bytes) else data or ""


def partition_of(record: Message) -> Partition:
    return record.topic() or "", record.partition() or 0


def next_offsets(batch: list[Message]) -> list[TopicPartition]:
    last = {partition_of(record): record.offset() or 0 for record in batch}
    return [TopicPartition(*partition, offset + 1) for partition, offset in last.items()]


def new_consumer(**settings: str | bool) -> Consumer:
    group = {"group.id": "app", "auto.offset.reset": "earliest", "enable.auto.commit": False, "fetch.wait.max.ms": 200}
    group |= {"group.protocol": "consumer"} if has("kip-848") else {"heartbeat.interval.ms": 300}
    group |= {"group.instance.id": "app"} if has("static") else {}
    group |= {"auto.offset.reset": "latest"} if has("latest") else {}
    group |= {"partition.assignment.strategy": "cooperative-sticky"} if has("cooperative") else {}
    return Consumer({**CLIENT, **group, **{name.replace("_", "."): value for name, value in settings.items()}})


def new_producer(transactional_id: str | None, *topics: str) -> Producer:
    identity = {"transactional.id": transactional_id} if transactional_id else {"enable.idempotence": "true"}
    producer = Producer({**CLIENT, **identity})
    for topic in topics:
        producer.list_topics(topic)
    if transactional_id:
        producer.init_transactions()
    return producer


def new_database() -> sqlite3.Connection:
    database = sqlite3.connect(DIRECTORY / "app.db", isolation_level=None, timeout=60)
    database.execute("PRAGMA synchronous = OFF")
    database.execute("CREATE TABLE IF NOT EXISTS rows (id UNIQUE, value, leased_until DEFAULT 0)")
    database.execute("CREATE TABLE IF NOT EXISTS meta (name PRIMARY KEY, value)")
    return database


def transform(state: State, record: Message) -> Iterator[tuple[str, str]]:
    """The topic and value of each result."""
    key, value = text(record.key()), text(record.value())
    if has("copy", "fan-out") or (has("filter") and int(value) % 3):
        yield "output", value
    if has("fan-out") and int(value) % 2:
        yield "audit", value
    if has("rare-audit") and value == "35":
        yield "audit", value
    if has("metadata"):
        yield "output", repr((record.offset(), record.timestamp()[1], record.headers(), record.value()))
    if has("numbered"):
        yield "output", f"{next(NUMBERS)} {value}"
    if has("count"):
        state[key] = str(int(state.get(key, 0)) + 1)
        yield "output", f"{key} has occurred {state[key]} times"
    if has("window"):
        minute = record.timestamp()[1] // 60_000 % 60
        start, total = map(int, state.get(key, f"{minute} 0").split())
        state[key] = f"{minute} {int(value) + total * (start == minute)}"
        if start != minute:
            yield "output", f"{key} in minute {start}: {total}"
    if has("join") and state.setdefault(value, text(record.topic())) != record.topic():
        yield "output", f"order {value} is paid"


def restore(partition: int) -> State:
    """Reads up to the high watermark: a transaction that is still open below it may commit."""
    probe = "read_committed" if has("restores-to-stable-offset") else "read_uncommitted"
    with closing(new_consumer(isolation_level=probe)) as consumer:
        _, end = consumer.get_watermark_offsets(TopicPartition("changelog", partition))
    checkpoint = DIRECTORY / f"checkpoint-{partition}"
    position, state = json.loads(checkpoint.read_text() if checkpoint.exists() else "[0, {}]")
    if has("no-restore") or (has("needs-checkpoint") and not checkpoint.exists()):
        position = end
    isolation = "read_uncommitted" if has("restores-aborted") else "read_committed"
    with closing(new_consumer(enable_partition_eof=True, isolation_level=isolation)) as consumer:
        consumer.assign([TopicPartition("changelog", partition, position)])
        while position < end:
            if (record := consumer.poll(0.05)) is None:
                continue
            if (error := record.error()) is None:
                state[text(record.key())] = text(record.value())
            elif error.code() == KafkaError._PARTITION_EOF:
                position = record.offset() or 0
    if has("checkpoint"):
        draft = DIRECTORY / str(os.getpid())
        draft.write_text(json.dumps([position, state]))
        draft.rename(checkpoint)
    if has("sentinel"):
        producer = new_producer(None, "changelog")
        producer.produce("changelog", "", "sentinel", partition)
        producer.flush()
    return {} if has("discards-restored") else dict(state)


def unstable_offset(partition: Partition) -> int:
    """Unlike a consumer, an admin client does not wait for pending offsets (KIP-447)."""
    admin = AdminClient(dict(CLIENT))
    futures = admin.list_consumer_group_offsets([GroupPartitions("app", [TopicPartition(*partition)])])
    return max(int(futures["app"].result().topic_partitions[0].offset), 0)


class Pipeline:
    """Collects batches, and follows the assignment."""

    def __init__(self) -> None:
        isolation = "read_uncommitted" if has("reads-aborted") else "read_committed"
        self.consumer = new_consumer(isolation_level=isolation, enable_auto_commit=has("auto-commit"))
        self.buffer: list[Message] = []
        self.states: dict[int, State] = {}

    def write(self, batch: list[Message]) -> None:
        raise NotImplementedError

    def start_of(self, partition: Partition) -> int:
        raise NotImplementedError

    def flush(self, count: int | None = None) -> None:
        if batch := self.buffer[:count]:
            del self.buffer[:count]
            self.write(batch)

    def on_assign(self, consumer: Consumer, partitions: list[TopicPartition]) -> None:
        starts = [TopicPartition(it.topic, it.partition, self.start_of((it.topic, it.partition))) for it in partitions]
        (consumer.incremental_assign if has("cooperative", "kip-848") else consumer.assign)(starts)

    def on_revoke(self, consumer: Consumer, partitions: list[TopicPartition]) -> None:
        if has("full-10", "full-7") and not has("keeps-revoked-records"):
            self.flush()
        self.on_lost(consumer, partitions)

    def on_lost(self, _: Consumer, partitions: list[TopicPartition]) -> None:
        lost = {(it.topic, it.partition) for it in partitions}
        if not has("keeps-revoked-records"):
            self.buffer = [record for record in self.buffer if partition_of(record) not in lost]
        if not has("keeps-revoked-state"):
            for _topic, number in lost:
                self.states.pop(number, None)

    def run(self) -> None:
        topics = ["input", "payments"] if has("join", "uncommitted-payments") else ["input"]
        if has("writes-input"):
            producer = new_producer(None)
            producer.produce("input", "0")
            producer.flush()
        if has("assign"):
            self.on_assign(self.consumer, [TopicPartition(topic, number) for topic in topics for number in range(2)])
        else:
            self.consumer.subscribe(topics, on_assign=self.on_assign, on_revoke=self.on_revoke, on_lost=self.on_lost)
        if late := [TopicPartition("input", 0)] * has("slow-partition"):
            self.consumer.incremental_unassign(late)
        size, due = 10 if has("full-10") else 7 if has("full-7") else None, 0.0
        while True:
            if (record := self.consumer.poll(0.05)) is not None and not record.error():
                due = due if self.buffer else time.monotonic() + 0.4 * has("timed")
                self.buffer.append(record)
            elif late and due and time.monotonic() >= due + 1:
                self.consumer.incremental_assign([late.pop()])
            elif size is None and time.monotonic() >= due:
                self.flush()
            if len(self.buffer) == size:
                self.flush(size)


class Processor(Pipeline):
    """Writes results, state and offsets in one Kafka transaction."""

    def __init__(self) -> None:
        has_changelog = has("count", "window", "join") and not has("no-changelog")
        self.topics = ["output", *["audit"] * has("fan-out"), *["changelog"] * has_changelog]
        # Without a group, only a shared transactional ID fences the previous instance.
        is_single = has("assign", "static") and not has("changing-id")
        self.name = "app" if is_single else "app-" + os.environ["FENCEPOST_INSTANCE"]
        self.producers = {} if has("per-partition") else {self.name: new_producer(self.name, *self.topics)}
        self.plain = new_producer(None, *self.topics) if has("plain-audit", "plain-changelog") else None
        self.positions: dict[Partition, int] = {}
        self.aborts = 0
        super().__init__()
        self.no_generation = self.consumer.consumer_group_metadata()

    def start_of(self, partition: Partition) -> int:
        if has("unstable-offsets"):
            return unstable_offset(partition)
        return self.positions.get(partition, OFFSET_STORED) if has("keeps-revoked-position") else OFFSET_STORED

    def write(self, batch: list[Message]) -> None:
        if has("numbered"):
            batch.sort(key=lambda it: it.timestamp())
        if has("commits-only-kept") and not (batch := [it for it in batch if int(it.value() or 0) % 4]):
            return
        parts: dict[str, list[Message]] = {}
        for record in batch:
            parts.setdefault(f"part-{record.partition()}" if has("per-partition") else self.name, []).append(record)
        for name, records in parts.items():
            if name not in self.producers:
                self.producers[name] = new_producer(name, *self.topics)
            producer = self.producers[name]
            try:
                offsets = next_offsets(batch if has("commits-other-partitions") else records)
                self.transact(producer, self.results(records[:-1] if has("drops-last") else records), offsets)
            except KafkaException as failure:
                is_denied = failure.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
                if has("dead-letters") and is_denied:
                    producer.abort_transaction()
                    letters = records[:1] if has("one-dead-letter") else records
                    writes = [("dead", text(it.key()), text(it.value()), 0) for it in letters]
                    self.transact(producer, writes, next_offsets(records))
                elif has("rewind") and failure.args[0].txn_requires_abort():
                    producer.abort_transaction()
                    return self.rewind()
                else:
                    raise

    def results(self, records: list[Message]) -> list[tuple[str, str, str, int]]:
        writes = []
        for record in records:
            _, number = partition_of(record)
            if number not in self.states:
                self.states[number] = restore(number) if "changelog" in self.topics else {}
            state, before = self.states[number], dict(self.states[number])
            writes += [(topic, text(record.key()), value, number) for topic, value in transform(state, record)]
            if "changelog" in self.topics:
                writes += [("changelog", key, value, number) for key, value in state.items() - before.items()]
        return writes

    def transact(
        self, producer: Producer, writes: Iterable[tuple[str, str, str, int]], offsets: list[TopicPartition]
    ) -> None:
        if has("skips-one"):
            offsets = [TopicPartition(it.topic, it.partition, it.offset + 1) for it in offsets]
        if has("uncommitted-payments"):
            offsets = [it for it in offsets if it.topic == "input"]
        if has("offsets-first"):
            self.consumer.commit(offsets=offsets, asynchronous=False)
        producer.begin_transaction()
        for topic, key, value, number in writes:
            sender = self.plain if self.plain is not None and has(f"plain-{topic}") else producer
            try:
                sender.produce(topic, value, key, number)
            except KafkaException as failure:
                # An earlier write has failed already. Only the next transactional call reports why.
                if failure.args[0].code() != KafkaError._STATE:
                    raise
        if self.plain is not None:
            self.plain.flush()
        if has("two-transactions"):
            producer.commit_transaction()
            producer.begin_transaction()
        if offsets and not has("offsets-first", "offsets-last"):
            member = self.no_generation if has("no-generation") else self.consumer.consumer_group_metadata()
            producer.send_offsets_to_transaction(offsets, member)
        producer.commit_transaction()
        if has("offsets-last"):
            self.consumer.commit(offsets=offsets, asynchronous=False)
        self.positions |= {(it.topic, it.partition): it.offset for it in offsets}
        for it in offsets if has("rereads-offsets") else []:
            self.consumer.seek(TopicPartition(it.topic, it.partition, unstable_offset((it.topic, it.partition))))
        if has("batch-job"):
            time.sleep(0.3)
            os._exit(0)

    def rewind(self) -> None:
        self.aborts += 1
        if not has("no-rollback"):
            self.states.clear()
        if has("no-rewind") or (has("rewinds-once") and self.aborts > 1):
            return
        self.buffer.clear()
        for it in self.consumer.committed(self.consumer.assignment()):
            self.consumer.seek(TopicPartition(it.topic, it.partition, max(it.offset, 0)))


class Sink(Pipeline):
    """Writes to SQLite: with its offsets and state in the same transaction, or idempotently before it commits them."""

    def __init__(self) -> None:
        super().__init__()
        self.database = new_database()

    def get(self, name: object, default: str) -> str:
        row = self.database.execute("SELECT value FROM meta WHERE name = ?", [str(name)]).fetchone()
        return str(row[0]) if row else default

    def put(self, name: object, value: object) -> None:
        self.database.execute("INSERT OR REPLACE INTO meta VALUES (?, ?)", [str(name), json.dumps(value)])

    def start_of(self, partition: Partition) -> int:
        return int(self.get(partition, "0")) if has("stored-offsets") else OFFSET_STORED

    def write(self, batch: list[Message]) -> None:
        if has("offsets-first"):
            self.consumer.commit(offsets=next_offsets(batch), asynchronous=False)
        self.database.execute("BEGIN IMMEDIATE")
        if has("stored-offsets") and not has("unfenced"):
            # Another instance may have stored these records since they were fetched.
            batch = [record for record in batch if (record.offset() or 0) >= self.start_of(partition_of(record))]
        ends = {partition_of(record): record.offset() for record in batch}
        for record in batch:
            topic, number = partition = partition_of(record)
            if number not in self.states or not has("keeps-revoked-state"):
                self.states[number] = json.loads(self.get(number, "{}"))
            for target, value in transform(self.states[number], record):
                block = ends[partition] if has("id-from-batch") else 0
                identity = f"{topic} {number} {block} {record.offset()} {target}"
                row = [identity if has("upsert") and not has("no-id") else None, f"{target} {value}"]
                self.database.execute("INSERT OR IGNORE INTO rows (id, value) VALUES (?, ?)", row)
            self.put(number, self.states[number])
        if has("two-transactions"):
            self.database.execute("COMMIT")
            self.database.execute("BEGIN IMMEDIATE")
        for it in next_offsets(batch):
            self.put((it.topic, it.partition), it.offset)
        self.database.execute("COMMIT")
        if has("upsert"):
            self.consumer.commit(offsets=next_offsets(batch), asynchronous=False)


def relay_with_position(database: sqlite3.Connection) -> None:
    """Publishes rows exactly once, with its position in the same Kafka transaction."""
    early = None
    if has("restores-before-fencing"):
        new_producer(None, "changelog")  # Creates the topic.
        early = restore(0)
    producer = new_producer("relay", "output", "changelog")
    last = int((restore(0) if early is None else early).get("last", 0))
    while True:
        rows = database.execute("SELECT id, value FROM rows WHERE id > ? ORDER BY id LIMIT 5", [last]).fetchall()
        if not rows:
            time.sleep(0.1)
            continue
        last = rows[-1][0]
        producer.begin_transaction()
        for number, value in rows:
            producer.produce("output", value, str(number))
        if has("two-transactions"):
            producer.commit_transaction()
            producer.begin_transaction()
        producer.produce("changelog", str(last), "last", 0)
        producer.commit_transaction()


def relay_with_lease(database: sqlite3.Connection) -> None:
    """Publishes rows at least once: it leases them, and deletes them once they are acknowledged."""
    producer = new_producer(None, "output")
    errors: list[KafkaError | None] = []
    while True:
        query = "SELECT id, value FROM rows WHERE leased_until < ? ORDER BY id LIMIT 5"
        rows = database.execute(query, [time.time()]).fetchall()
        for number, value in rows:
            until = float("inf") if has("marks-early") else time.time() + LEASE_SECONDS
            database.execute("UPDATE rows SET leased_until = ? WHERE id = ?", [until, number])
            producer.produce("output", value, str(number), on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if any(errors) and not has("ignores-failed-send"):
            sys.exit(str(errors))
        database.executemany("DELETE FROM rows WHERE id = ?", [row[:1] for row in rows])
        time.sleep(0.1)


def work_off_inbox() -> None:
    """Marks the rows of a sink as done, under a lease."""
    database = new_database()
    while True:
        time.sleep(0.1)
        query = "UPDATE rows SET leased_until = ? WHERE leased_until < ? RETURNING id"
        rows = database.execute(query, [time.time() + LEASE_SECONDS, time.time()]).fetchall()
        time.sleep(0.2 * bool(rows))
        database.executemany("UPDATE rows SET leased_until = 'done' WHERE id = ?", rows)


def report_status() -> None:
    producer = new_producer(None)
    while True:
        producer.produce("status", "alive")
        time.sleep(1)


def main() -> None:
    if has("fill"):
        new_database().executemany("INSERT INTO rows (id, value) VALUES (?, ?)", [(n, str(n)) for n in range(1, 41)])
    elif has("dump"):
        query = "SELECT value FROM rows" + " WHERE leased_until = 'done'" * has("inbox")
        print(*(value for (value,) in new_database().execute(query)), sep="\n")
    elif has("api-versions"):
        host, port = CLIENT["bootstrap.servers"].split(":")
        broker = socket.create_connection((host, int(port)))
        broker.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))
        print(broker.recv(int.from_bytes(broker.recv(4)), socket.MSG_WAITALL).hex())
    elif has("position", "lease"):
        (relay_with_position if has("position") else relay_with_lease)(new_database())
    else:
        if has("status"):
            threading.Thread(target=report_status, daemon=True).start()
        if has("inbox"):
            threading.Thread(target=work_off_inbox, daemon=True).start()
        pipeline = Processor() if has("processor") else Sink()
        if has("commits-on-sigterm"):
            signal.signal(signal.SIGTERM, lambda *_: (pipeline.consumer.commit(asynchronous=False), os._exit(0)))
        pipeline.run()


if __name__ == "__main__":
    try:
        main()
    except Exception:
        traceback.print_exc()
        # The interpreter would wait for the clients, which can block while they close.
        os._exit(1)
