"""kafka-python."""

from contextlib import AbstractContextManager, nullcontext
from typing import Any

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.errors import InvalidProducerEpochError, ProducerFencedError

import connection
import steps
from client import Cannot, Consumer, GroupProtocol, Record


class PyProducer:
    def __init__(self, settings: dict[str, Any]) -> None:
        self.producer = KafkaProducer(max_block_ms=15_000, **settings)
        self.sent: list[Any] = []
        if "transactional_id" in settings:
            self.producer.init_transactions()

    def begin(self) -> None:
        self.sent.clear()
        self.producer.begin_transaction()

    def send(self, topic: str, value: str, partition: int = 0) -> None:
        self.sent.append(self.producer.send(topic, value.encode(), partition=partition))

    def flush(self) -> None:
        sent, self.sent = self.sent, []
        for record in sent:
            record.get(15)

    def send_offsets(self, member: Consumer, offsets: dict[int, int]) -> None:
        assert isinstance(member, PyConsumer)
        positions = {
            TopicPartition(member.topic, partition): OffsetAndMetadata(next, "", -1)
            for partition, next in offsets.items()
        }
        self.producer.send_offsets_to_transaction(positions, member.consumer.group_metadata())

    def commit(self) -> None:
        self.producer.commit_transaction()

    def abort(self) -> None:
        self.producer.abort_transaction()

    def close(self) -> None:
        self.producer.close(5)


class PyConsumer:
    def __init__(self, topic: str, settings: dict[str, Any]) -> None:
        self.topic = topic
        self.consumer = KafkaConsumer(auto_offset_reset="earliest", enable_auto_commit=False, **settings)

    def poll(self) -> list[Record]:
        polled = self.consumer.poll(100).values()
        return [Record(it.partition, it.offset, it.value.decode()) for records in polled for it in records]

    def held(self) -> AbstractContextManager[None]:
        # Partitions are revoked only during a poll.
        return nullcontext()

    def close(self) -> None:
        self.consumer.close()


class KafkaPython:
    def __init__(self, bootstrap: str) -> None:
        self.settings = connection.keywords(bootstrap)

    def create_topic(self, name: str, partitions: int) -> None:
        admin = KafkaAdminClient(**self.settings)
        admin.create_topics({name: {"num_partitions": partitions, "replication_factor": 1}})
        admin.close()

    def producer(self, transactional_id: str | None, timeout_ms: int = 30_000) -> PyProducer:
        if transactional_id is None:
            return PyProducer(self.settings)
        transactional = {"transactional_id": transactional_id, "transaction_timeout_ms": timeout_ms}
        return PyProducer({**self.settings, **transactional})

    def reader(self, topic: str, isolation: str) -> PyConsumer:
        consumer = PyConsumer(topic, {**self.settings, "isolation_level": isolation})
        partitions = consumer.consumer.partitions_for_topic(topic)
        consumer.consumer.assign([TopicPartition(topic, partition) for partition in partitions])
        return consumer

    def member(self, group: str, topic: str, protocol: GroupProtocol) -> PyConsumer:
        if protocol != "classic":
            raise Cannot("it has the classic group protocol only")
        grouped = {"group_id": group, "isolation_level": "read_committed", "heartbeat_interval_ms": 200}
        consumer = PyConsumer(topic, {**self.settings, **grouped})
        consumer.consumer.subscribe([topic])
        return consumer

    def fenced(self, problem: Exception) -> bool:
        # Later calls fail with a generic error that names the first one.
        named = ProducerFencedError.__name__ in str(problem)
        return named or isinstance(problem, InvalidProducerEpochError)


if __name__ == "__main__":
    steps.main(KafkaPython)
