"""Tests copy_topic.py between the empty brokers at $SOURCE and $TARGET."""

import os
import random
import subprocess
import sys
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

SOURCE: dict[str, Any] = {"bootstrap.servers": os.environ["SOURCE"], "message.max.bytes": 10_000_000}
TARGET: dict[str, Any] = {"bootstrap.servers": os.environ["TARGET"]}
TIMEOUT_S = 60


def copy(*arguments: str) -> subprocess.CompletedProcess[str]:
    brokers = ["--source", os.environ["SOURCE"], "--target", os.environ["TARGET"]]
    script = Path(__file__).with_name("copy_topic.py")
    return subprocess.run([sys.executable, script, *brokers, *arguments], capture_output=True, text=True)


def create(cluster: dict[str, Any], topic: str, partitions: int, limit: int = 3_000_000) -> None:
    admin = AdminClient(cluster)
    new = NewTopic(topic, partitions, config={"max.message.bytes": str(limit), "retention.ms": "-1"})
    admin.create_topics([new])[topic].result(TIMEOUT_S)


def write(cluster: dict[str, Any], topic: str, *values: bytes) -> None:
    producer = Producer(cluster)
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(TIMEOUT_S) == 0


def delete_records(cluster: dict[str, Any], topic: str, below: int) -> None:
    admin = AdminClient(cluster)
    for future in admin.delete_records([TopicPartition(topic, 0, below)]).values():
        future.result(TIMEOUT_S)


def read(cluster: dict[str, Any], topic: str, partition: int) -> dict[int, object]:
    """What a read_committed consumer receives, by offset."""
    consumer = Consumer(cluster | {"group.id": "test", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, partition, -2)])
    records: dict[int, object] = {}
    while (record := consumer.poll(TIMEOUT_S)) is not None and not record.error():
        records[record.offset() or 0] = (record.key(), record.value(), record.headers(), record.timestamp())
    consumer.close()
    assert record is not None
    return records


def test_every_group_resumes_at_the_record_that_it_would_have_read_next() -> None:
    create(SOURCE, "orders", 2)
    write(SOURCE, "orders", b"deleted", b"deleted", os.urandom(2_000_000))
    delete_records(SOURCE, "orders", 2)
    choose = random.Random(0)
    producer = Producer(SOURCE | {"transactional.id": "shop"})
    producer.init_transactions(TIMEOUT_S)
    for number in range(8):
        producer.begin_transaction()
        for _ in range(3):
            key, value = (choose.choice([None, b"", choose.randbytes(9)]) for _ in range(2))
            headers: list[tuple[str, str | bytes | None]] = [("a", b"1"), ("a", None)]
            timestamp = choose.randrange(1, 10**12)
            producer.produce("orders", value, key, choose.randrange(2), timestamp=timestamp, headers=headers)
        producer.flush(TIMEOUT_S)
        (producer.abort_transaction if number % 3 == 1 else producer.commit_transaction)(TIMEOUT_S)
    # A group is at every offset: before the log's start, at aborted records and markers, and at the end.
    admin, offsets = AdminClient(SOURCE), range(28)
    for offset in offsets:
        partitions = [TopicPartition("orders", partition, offset) for partition in range(2)]
        group = ConsumerGroupTopicPartitions(f"at-{offset}", partitions)
        admin.alter_consumer_group_offsets([group])[f"at-{offset}"].result(TIMEOUT_S)
    # This topic's records have all been deleted, so it does not start at offset 0.
    create(TARGET, "emptied", 2)
    write(TARGET, "emptied", b"1", b"2", b"3")
    delete_records(TARGET, "emptied", 3)

    for topic in ["orders", "emptied"]:
        done = copy("orders", "--target-topic", topic)
        assert done.returncode == 0, done.stderr
        rows = [line.split() for line in done.stdout.splitlines()[2:]]
        new_offsets = {(group, int(partition)): int(new) for partition, _, new, group in rows}
        for partition in range(2):
            original, copied = read(SOURCE, "orders", partition), read(TARGET, topic, partition)
            assert len(original) > 4 and list(original.values()) == list(copied.values())
            for old in offsets:
                unread = sum(offset >= old for offset in original)
                assert new_offsets[f"at-{old}", partition] == max(copied) + 1 - unread


def test_an_unsafe_copy_writes_nothing() -> None:
    create(SOURCE, "prices", 1)
    write(SOURCE, "prices", b"old")
    create(TARGET, "prices", 1)
    write(TARGET, "prices", b"new")
    create(TARGET, "wider", 2)
    create(SOURCE, "open", 1)
    producer = Producer(SOURCE | {"transactional.id": "open"})
    producer.init_transactions(TIMEOUT_S)
    producer.begin_transaction()
    producer.produce("open", b"undecided")
    producer.flush(TIMEOUT_S)
    for arguments, reason in [
        (["prices"], "has records"),
        (["prices", "--target-topic", "wider"], "partitions"),
        (["open", "--target-topic", "wider"], "open transaction"),
        (["misspelt"], "no topic"),
    ]:
        done = copy(*arguments)
        assert done.returncode == 1 and reason in done.stderr, done.stderr
    assert len(read(TARGET, "prices", 0)) == 1 and not read(TARGET, "wider", 0)


def test_a_record_that_the_target_rejects_fails_the_copy() -> None:
    create(SOURCE, "large", 1)
    write(SOURCE, "large", b"first", os.urandom(50_000), b"last")
    create(TARGET, "large", 1, limit=10_000)
    done = copy("large")
    assert done.returncode == 1 and "incomplete" in done.stderr, done.stderr
