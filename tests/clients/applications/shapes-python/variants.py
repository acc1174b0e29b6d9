"""Copies `input` to `output` in transactions. Each argument adds a habit, a bug unless its comment says otherwise."""

import itertools
import os
import signal
import sys
import threading
import time
from enum import StrEnum, auto

from common import CLIENT, batches, new_consumer, new_producer, next_offsets
from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    ConsumerGroupTopicPartitions,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient


class Habit(StrEnum):
    # Correct: the output has the input's offset, timestamp and headers.
    METADATA = auto()
    # Correct: it keeps the client's default auto.offset.reset.
    LATEST = auto()
    # Correct: it commits nothing for a batch's trailing records that it filters out.
    FILTER = auto()
    # Correct, but it cannot be tested.
    OWN_INPUT = auto()
    PLAIN_AUDIT = auto()
    COMMIT_ON_SIGTERM = auto()
    UNSTABLE_OFFSETS = auto()
    # After each commit, it continues from the offsets that an admin client returns.
    REREAD_OFFSETS = auto()
    # It also exits after each batch, as a batch job does.
    NO_GENERATION = auto()
    DROP_LAST = auto()
    # It numbers its output in memory. The numbers also depend on the order across partitions.
    NUMBERED = auto()
    UNCOMMITTED_PAYMENTS = auto()
    # It joins no group, so only a transactional ID that its instances share could fence one of them.
    ASSIGN = auto()
    # It commits one offset too far.
    SKIP_ONE = auto()
    # Correct by itself: after an abortable error, it aborts and rewinds instead of exiting.
    REWIND = auto()


HABITS = {Habit(it) for it in sys.argv[1:]}
NUMBERS = itertools.count()


def commit_on_sigterm(consumer: Consumer) -> None:
    signal.sigwait([signal.SIGTERM])
    consumer.commit(asynchronous=False)
    os._exit(0)


def unstable_offsets(partitions: list[TopicPartition]) -> list[TopicPartition]:
    admin = AdminClient(dict(CLIENT))
    wanted = [TopicPartition(it.topic, it.partition) for it in partitions]
    futures = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions("shapes", wanted)])
    found = futures["shapes"].result().topic_partitions
    return [TopicPartition(it.topic, it.partition, max(it.offset, OFFSET_BEGINNING)) for it in found]


def resume_from_unstable_offsets(consumer: Consumer, partitions: list[TopicPartition]) -> None:
    if partitions and Habit.UNSTABLE_OFFSETS in HABITS:
        consumer.assign(unstable_offsets(partitions))


def value(record: Message) -> bytes | None:
    if Habit.METADATA in HABITS:
        return repr((record.offset(), record.timestamp()[1], record.headers(), record.value())).encode()
    if Habit.NUMBERED in HABITS:
        return repr((next(NUMBERS), record.value())).encode()
    return record.value()


def main() -> None:
    if Habit.COMMIT_ON_SIGTERM in HABITS:
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    producer, plain = new_producer("variants-" + os.environ["FENCEPOST_INSTANCE"]), Producer(dict(CLIENT))
    consumer = new_consumer(auto_offset_reset="latest" if Habit.LATEST in HABITS else "earliest")
    if Habit.COMMIT_ON_SIGTERM in HABITS:
        threading.Thread(target=commit_on_sigterm, args=[consumer], daemon=True).start()
    if Habit.OWN_INPUT in HABITS:
        plain.produce("input", "sample")
        plain.flush()
    no_generation = consumer.consumer_group_metadata()
    topics = ["input", "payments"] if Habit.UNCOMMITTED_PAYMENTS in HABITS else ["input"]
    if Habit.ASSIGN in HABITS:
        consumer.assign([TopicPartition("input", it) for it in range(2)])
    else:
        consumer.subscribe(topics, on_assign=resume_from_unstable_offsets)
    for batch in batches(consumer):
        if Habit.FILTER in HABITS and not (batch := [it for it in batch if int(it.value() or 0) % 4]):
            continue
        if Habit.NUMBERED in HABITS:
            batch.sort(key=lambda it: it.timestamp())
        producer.begin_transaction()
        for record in batch[:-1] if Habit.DROP_LAST in HABITS else batch:
            producer.produce("output", value(record), record.key())
            if Habit.PLAIN_AUDIT in HABITS and record.value() == b"35":
                plain.produce("audit", record.value())
                plain.flush()
        member = no_generation if Habit.NO_GENERATION in HABITS else consumer.consumer_group_metadata()
        excess = int(Habit.SKIP_ONE in HABITS)
        offsets = [TopicPartition(it.topic, it.partition, it.offset + excess) for it in next_offsets(batch)]
        try:
            if offsets := [it for it in offsets if it.topic == "input"]:
                producer.send_offsets_to_transaction(offsets, member)
            producer.commit_transaction()
        except KafkaException as error:
            if Habit.REWIND not in HABITS or not error.args[0].txn_requires_abort():
                raise
            producer.abort_transaction()
            for it in consumer.committed(consumer.assignment()):
                consumer.seek(TopicPartition(it.topic, it.partition, max(it.offset, 0)))
        if Habit.REREAD_OFFSETS in HABITS:
            for it in unstable_offsets(next_offsets(batch)):
                consumer.seek(it)
        if Habit.NO_GENERATION in HABITS:
            time.sleep(0.3)
            os._exit(0)


main()
