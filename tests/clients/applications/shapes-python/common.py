"""The clients of `variants.py`."""

import os
from collections.abc import Iterator

from confluent_kafka import Consumer, Message, Producer, TopicPartition

CLIENT = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "metadata.recovery.strategy": "none"}


def new_consumer(**settings: str | bool) -> Consumer:
    defaults = {"group.id": "shapes", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    timing = {"fetch.wait.max.ms": 50, "heartbeat.interval.ms": 300}
    return Consumer({**CLIENT, **defaults, **timing, **{name.replace("_", "."): it for name, it in settings.items()}})


def new_producer(transactional_id: str) -> Producer:
    producer = Producer({**CLIENT, "transactional.id": transactional_id})
    producer.list_topics("output")
    producer.init_transactions()
    return producer


def batches(consumer: Consumer) -> Iterator[list[Message]]:
    while True:
        if batch := [it for it in consumer.consume(100, 0.05) if not it.error()]:
            yield batch


def next_offsets(batch: list[Message]) -> list[TopicPartition]:
    last = {(it.topic() or "", it.partition() or 0): it.offset() or 0 for it in batch}
    return [TopicPartition(topic, partition, offset + 1) for (topic, partition), offset in last.items()]
