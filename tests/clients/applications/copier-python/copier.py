"""Copies `input` to `output` exactly once with confluent-kafka, unless the argument names a bug to plant."""

import os
import sys
from enum import StrEnum

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Message, Producer, TopicPartition


class Bug(StrEnum):
    NONE = "none"
    NO_REWIND = "no-rewind"
    NO_REWIND_AFTER_FAILED_ABORT = "no-rewind-after-failed-abort"
    RESEND_AFTER_TIMEOUT = "resend-after-timeout"
    OFFSETS_AFTER_COMMIT = "offsets-after-commit"
    AUTO_COMMIT = "auto-commit"
    OFF_BY_ONE = "off-by-one"
    IGNORE_FATAL = "ignore-fatal"


BUG = Bug(sys.argv[1]) if len(sys.argv) > 1 else Bug.NONE
COMMON = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "metadata.recovery.strategy": "none"}
COMMIT_TIMEOUT_SECONDS = 2


def new_producer() -> Producer:
    producer = Producer({**COMMON, "transactional.id": "copier"})
    producer.list_topics("output")
    producer.init_transactions()
    return producer


def commit(producer: Producer) -> None:
    while True:
        try:
            return producer.commit_transaction(COMMIT_TIMEOUT_SECONDS)
        except KafkaException as error:
            # After a timeout the outcome is unknown, and only the same call can find it out.
            if not error.args[0].retriable() or BUG == Bug.RESEND_AFTER_TIMEOUT:
                raise


def copy(batch: list[Message], consumer: Consumer, producer: Producer) -> None:
    producer.begin_transaction()
    for record in batch:
        producer.produce("output", record.value(), record.key())
    step = 0 if BUG == Bug.OFF_BY_ONE else 1
    positions = {record.partition() or 0: (record.offset() or 0) + step for record in batch}
    offsets = [TopicPartition("input", partition, offset) for partition, offset in positions.items()]
    if BUG == Bug.OFFSETS_AFTER_COMMIT:
        commit(producer)
        consumer.commit(offsets=offsets, asynchronous=False)
    else:
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        commit(producer)


def rewind(consumer: Consumer) -> None:
    for position in consumer.committed(consumer.assignment()):
        offset = position.offset if position.offset >= 0 else OFFSET_BEGINNING
        consumer.seek(TopicPartition(position.topic, position.partition, offset))


def main() -> None:
    producer = new_producer()
    consumer = Consumer(
        {**COMMON, "group.id": "copier", "auto.offset.reset": "earliest", "enable.auto.commit": BUG == Bug.AUTO_COMMIT}
    )
    batch: list[Message] = []
    # The next owner of a partition starts at the committed offset, so buffered records would be copied twice.
    consumer.subscribe(["input"], on_revoke=lambda *_: batch.clear())
    while True:
        record = consumer.poll(0.05)
        if record is not None and not record.error():
            batch.append(record)
            if len(batch) < 100:
                continue
        if not batch:
            continue
        try:
            copy(batch, consumer, producer)
        except KafkaException as error:
            print(error, file=sys.stderr)
            if error.args[0].txn_requires_abort():
                try:
                    producer.abort_transaction()
                except KafkaException:
                    if BUG != Bug.NO_REWIND_AFTER_FAILED_ABORT:
                        raise
                    producer = new_producer()
                    batch.clear()
                    continue
                if BUG != Bug.NO_REWIND:
                    rewind(consumer)
            elif error.args[0].retriable() and BUG == Bug.RESEND_AFTER_TIMEOUT:
                producer = new_producer()
                continue
            elif BUG != Bug.IGNORE_FATAL:
                raise
        batch.clear()


if __name__ == "__main__":
    main()
