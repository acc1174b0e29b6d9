#!/usr/bin/env python3
"""Copies a topic's committed records from a restored backup into an empty topic, and prints each group's new offsets.

It creates a missing topic with the original's partition count and configs. It needs Python 3.14 and confluent-kafka.
"""

import argparse
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)

# confluent-kafka's type annotations omit these documented exports.
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AdminClient,
    ConfigEntry,
    ConfigResource,
    ConfigSource,
    OffsetSpec,
    ResourceType,
)
from confluent_kafka.cimpl import NewTopic

Config = dict[str, Any]

EARLIEST = OffsetSpec.earliest()  # type: ignore[no-untyped-call]
LATEST = OffsetSpec.latest()  # type: ignore[no-untyped-call]
TIMEOUT_S = 60
# The highest value that librdkafka accepts. Its default of 1 MB would reject a large record.
MAX_RECORD_BYTES = 1_000_000_000


class Topic:
    """A topic of one cluster. It may not exist."""

    def __init__(self, name: str, bootstrap: str, properties: Path | None) -> None:
        self.name = name
        self.client: Config = {"bootstrap.servers": bootstrap}
        for line in properties.read_text().splitlines() if properties else []:
            if line.strip() and not line.lstrip().startswith("#"):
                key, _, value = line.partition("=")
                self.client[key.strip()] = value.strip()
        self.admin = AdminClient(self.client)

    def partition_count(self) -> int:
        # A request that names the topic could create it.
        topic = self.admin.list_topics(timeout=TIMEOUT_S).topics.get(self.name)
        return len(topic.partitions) if topic else 0

    def configs(self) -> dict[str, ConfigEntry]:
        resource = ConfigResource(ResourceType.TOPIC, self.name)
        configs: dict[str, ConfigEntry] = self.admin.describe_configs([resource])[resource].result(TIMEOUT_S)
        return configs

    def create_like(self, original: Topic) -> None:
        overrides = {
            name: entry.value or ""
            for name, entry in original.configs().items()
            if ConfigSource(entry.source) == ConfigSource.DYNAMIC_TOPIC_CONFIG
        }
        topic = NewTopic(self.name, original.partition_count(), config=overrides)
        self.admin.create_topics([topic])[self.name].result(TIMEOUT_S)

    def offsets(self, count: int, spec: Any, isolation: IsolationLevel = IsolationLevel.READ_UNCOMMITTED) -> list[int]:
        """The earliest or the latest offset of the first `count` partitions."""
        partitions = [TopicPartition(self.name, index) for index in range(count)]
        futures = self.admin.list_offsets(dict.fromkeys(partitions, spec), isolation_level=isolation)
        return [futures[partition].result(TIMEOUT_S).offset for partition in partitions]

    def group_offsets(self) -> dict[int, dict[str, int]]:
        """The committed offsets, by partition and group."""
        listing = self.admin.list_consumer_groups().result(TIMEOUT_S)
        if listing.errors:
            raise KafkaException(listing.errors[0])
        offsets: dict[int, dict[str, int]] = {}
        for group in (group.group_id for group in listing.valid):
            future = self.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group]
            for partition in future.result(TIMEOUT_S).topic_partitions:
                if partition.topic == self.name and partition.offset >= 0:
                    offsets.setdefault(partition.partition, {})[group] = partition.offset
        return offsets

    def committed_records(self, partition: int) -> Iterator[Message]:
        settings = {
            "group.id": "copy-topic",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "isolation.level": "read_committed",
            "auto.offset.reset": "error",
            "receive.message.max.bytes": 2 * MAX_RECORD_BYTES,
        }
        consumer = Consumer(self.client | settings)
        try:
            consumer.assign([TopicPartition(self.name, partition, OFFSET_BEGINNING)])
            while (record := consumer.poll(TIMEOUT_S)) is not None:
                error = record.error()
                if error is None:
                    yield record
                elif error.code() == KafkaError._PARTITION_EOF:
                    return
                else:
                    raise KafkaException(error)
            raise TimeoutError(f"the source has sent nothing for {TIMEOUT_S} s")
        finally:
            consumer.close()


class Writer:
    """Appends records to a topic in order, and stops at the first that fails."""

    def __init__(self, topic: Topic) -> None:
        self.topic = topic.name
        settings = {
            "enable.idempotence": True,
            "enable.gapless.guarantee": True,
            "message.max.bytes": MAX_RECORD_BYTES,
            "batch.size": min(int(topic.configs()["max.message.bytes"].value or 0), 1_000_000) // 2,
            # A record may have fitted the topic's limit only because its producer compressed it.
            "compression.type": "zstd",
        }
        self.producer = Producer(topic.client | settings)

    def write(self, record: Message, partition: int) -> None:
        while True:
            try:
                self.producer.produce(
                    self.topic,
                    record.value(),
                    record.key(),
                    partition,
                    timestamp=record.timestamp()[1],
                    headers=record.headers(),
                    on_delivery=self.check,
                )
                break
            except BufferError:
                self.producer.flush()
        self.producer.poll(0)

    @staticmethod
    def check(error: KafkaError | None, _: Message) -> None:
        if error is not None:
            raise KafkaException(error)


def prepare(source: Topic, target: Topic) -> list[int]:
    """Exits unless the copy is safe. Returns the offset of the first copied record in each partition."""
    count = source.partition_count()
    if count == 0:
        sys.exit(f"the source has no topic {source.name}")
    if source.offsets(count, LATEST, IsolationLevel.READ_COMMITTED) != source.offsets(count, LATEST):
        sys.exit(f"an open transaction hides records of the source's {source.name}. Commit or abort it first")
    target_count = target.partition_count()
    if target_count == 0:
        target.create_like(source)
        return [0] * count
    if target_count != count:
        sys.exit(f"the source has {count} partitions, and the target {target_count}")
    ends = target.offsets(count, LATEST)
    if target.offsets(count, EARLIEST) != ends:
        sys.exit(
            f"the target's {target.name} has records, which a copy could duplicate or replace with older values. "
            "Choose another topic with --target-topic"
        )
    return ends


def copy(source: Topic, target: Topic, starts: list[int]) -> list[tuple[str, int, int, int]]:
    """Returns each group with a partition, and its old and new offset there."""
    groups, writer = source.group_offsets(), Writer(target)
    translated, ends = [], []
    for partition, next_offset in enumerate(starts):
        waiting = sorted(((offset, group) for group, offset in groups.get(partition, {}).items()), reverse=True)
        for record in source.committed_records(partition):
            # A group resumes at the copy of the first record that it has not read.
            while waiting and waiting[-1][0] <= (record.offset() or 0):
                offset, group = waiting.pop()
                translated.append((group, partition, offset, next_offset))
            writer.write(record, partition)
            next_offset += 1
        translated += [(group, partition, offset, next_offset) for offset, group in waiting]
        ends.append(next_offset)
    writer.producer.flush()
    if target.offsets(len(starts), LATEST) != ends:
        raise RuntimeError("another producer has written to the topic meanwhile")
    print(f"Copied {sum(ends) - sum(starts)} records to {target.name}.")
    return sorted(translated)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("topic")
    for side, meaning in [("source", "the restored backup"), ("target", "the running cluster")]:
        parser.add_argument(f"--{side}", required=True, metavar="HOST:PORT", help=f"a broker of {meaning}")
        parser.add_argument(f"--{side}-config", type=Path, metavar="FILE", help="librdkafka's TLS and SASL properties")
    parser.add_argument("--target-topic", metavar="NAME", help="by default, the same name")
    arguments = parser.parse_args()
    try:
        source = Topic(arguments.topic, arguments.source, arguments.source_config)
        target = Topic(arguments.target_topic or arguments.topic, arguments.target, arguments.target_config)
        starts = prepare(source, target)
    except (KafkaException, OSError) as error:
        sys.exit(f"nothing was copied: {error}")
    try:
        translated = copy(source, target, starts)
    except (KafkaException, OSError, RuntimeError) as error:
        sys.exit(f"the copy is incomplete: {error}. Delete the target's {target.name} before you try again")
    if translated:
        print("partition  old offset  new offset  group")
    for group, partition, old, new in translated:
        print(f"{partition:9}  {old:10}  {new:10}  {group}")


if __name__ == "__main__":
    main()
