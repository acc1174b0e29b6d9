"""Shared by these applications. Each exits on any error, and is correct unless its argument is `buggy`."""

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition

IS_BUGGY = "buggy" in sys.argv[1:]
DATABASE = Path(os.environ["FENCEPOST_DIR"]) / "app.db"
CLIENT = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "metadata.recovery.strategy": "none"}

State = dict[str, str]


def new_consumer(**settings: str | bool) -> Consumer:
    defaults = {"group.id": "shapes", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    timing = {"fetch.wait.max.ms": 50, "heartbeat.interval.ms": 300}
    return Consumer({**CLIENT, **defaults, **timing, **{name.replace("_", "."): it for name, it in settings.items()}})


def new_producer(transactional_id: str, *topics: str) -> Producer:
    producer = Producer({**CLIENT, "transactional.id": transactional_id})
    for topic in ("output", *topics):
        producer.list_topics(topic)
    producer.init_transactions()
    return producer


def text(data: str | bytes | None) -> str:
    return data.decode() if isinstance(data, bytes) else data or ""


def batches(consumer: Consumer) -> Iterator[list[Message]]:
    while True:
        if batch := [it for it in consumer.consume(100, 0.05) if not it.error()]:
            yield batch


def next_offsets(batch: list[Message]) -> list[TopicPartition]:
    last = {(it.topic() or "", it.partition() or 0): it.offset() or 0 for it in batch}
    return [TopicPartition(topic, partition, offset + 1) for (topic, partition), offset in last.items()]


def restore(topic: str, partition: int) -> State:
    """Reads up to the high watermark: a transaction that is still open below it may commit."""
    with closing(new_consumer(isolation_level="read_uncommitted")) as consumer:
        _, end = consumer.get_watermark_offsets(TopicPartition(topic, partition))
    state: State = {}
    with closing(new_consumer(enable_partition_eof=True)) as consumer:
        consumer.assign([TopicPartition(topic, partition, 0)])
        position = 0
        while position < end:
            if (record := consumer.poll(0.05)) is None:
                continue
            if (error := record.error()) is None:
                state[text(record.key())] = text(record.value())
            elif error.code() == KafkaError._PARTITION_EOF:
                position = record.offset() or 0
    return state


def run_stateful(topics: list[str], step: Callable[[State, Message], list[str]]) -> None:
    """Keeps each partition's state in a changelog. The buggy version keeps it in memory only."""
    producer = new_producer("shapes-" + os.environ["FENCEPOST_INSTANCE"], *([] if IS_BUGGY else ["changelog"]))
    consumer = new_consumer()
    states: dict[int, State] = {}
    consumer.subscribe(topics, on_assign=lambda *_: states.clear())
    while True:
        if (record := consumer.poll(0.05)) is None or record.error():
            continue
        # The generation under which the records were fetched fences this instance if it has lost them since.
        member = consumer.consumer_group_metadata()
        batch = [record, *(it for it in consumer.consume(100, 0.02) if not it.error())]
        producer.begin_transaction()
        for record in batch:
            partition = record.partition() or 0
            if partition not in states:
                states[partition] = {} if IS_BUGGY else restore("changelog", partition)
            before = dict(states[partition])
            for value in step(states[partition], record):
                producer.produce("output", value, record.key())
            for key, value in states[partition].items() - before.items():
                if not IS_BUGGY:
                    producer.produce("changelog", value, key, partition)
        try:
            producer.send_offsets_to_transaction(next_offsets(batch), member)
            producer.commit_transaction()
        except KafkaException as error:
            sys.exit(str(error))
