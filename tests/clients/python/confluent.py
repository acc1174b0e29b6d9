"""confluent-kafka, which is librdkafka."""

from contextlib import AbstractContextManager, nullcontext, suppress
from typing import Any

import confluent_kafka as ck
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

import connection
import steps
from client import Consumer, GroupProtocol, Record


class RdProducer:
    def __init__(self, settings: dict[str, Any]) -> None:
        self.producer = ck.Producer(settings)
        if "transactional.id" in settings:
            self.producer.init_transactions(15)

    def begin(self) -> None:
        self.producer.begin_transaction()

    def send(self, topic: str, value: str, partition: int = 0) -> None:
        self.producer.produce(topic, value, partition=partition)

    def flush(self) -> None:
        self.producer.flush(15)

    def send_offsets(self, member: Consumer, offsets: dict[int, int]) -> None:
        assert isinstance(member, RdConsumer)
        positions = [ck.TopicPartition(member.topic, partition, next) for partition, next in offsets.items()]
        group = member.consumer.consumer_group_metadata()
        self.producer.send_offsets_to_transaction(positions, group, 15)

    def commit(self) -> None:
        self.producer.commit_transaction(15)

    def abort(self) -> None:
        self.producer.abort_transaction(15)

    def close(self) -> None:
        # A fenced producer fails this call too.
        with suppress(ck.KafkaException):
            self.producer.close()


class RdConsumer:
    def __init__(self, topic: str, settings: dict[str, Any]) -> None:
        self.topic = topic
        self.consumer = ck.Consumer({"auto.offset.reset": "earliest", "enable.auto.commit": False, **settings})

    def poll(self) -> list[Record]:
        records = []
        for message in self.consumer.consume(100, 0.1):
            if error := message.error():
                raise ck.KafkaException(error)
            partition, offset, value = message.partition(), message.offset(), message.value()
            assert partition is not None and offset is not None and value is not None
            records.append(Record(partition, offset, value.decode()))
        return records

    def held(self) -> AbstractContextManager[None]:
        # Partitions are revoked only during a poll.
        return nullcontext()

    def close(self) -> None:
        self.consumer.close()


class Confluent:
    def __init__(self, bootstrap: str) -> None:
        self.settings = connection.properties(bootstrap)

    def create_topic(self, name: str, partitions: int) -> None:
        admin = AdminClient(self.settings)
        admin.create_topics([NewTopic(name, partitions, 1)])[name].result()

    def producer(self, transactional_id: str | None, timeout_ms: int = 30_000) -> RdProducer:
        if transactional_id is None:
            return RdProducer(self.settings)
        transactional = {"transactional.id": transactional_id, "transaction.timeout.ms": timeout_ms}
        return RdProducer({**self.settings, **transactional})

    def reader(self, topic: str, isolation: str) -> RdConsumer:
        # librdkafka wants a group even where none is joined.
        consumer = RdConsumer(topic, {**self.settings, "isolation.level": isolation, "group.id": topic})
        partitions = consumer.consumer.list_topics(topic, 15).topics[topic].partitions
        consumer.consumer.assign([ck.TopicPartition(topic, it, ck.OFFSET_BEGINNING) for it in partitions])
        return consumer

    def member(self, group: str, topic: str, protocol: GroupProtocol) -> RdConsumer:
        grouped: dict[str, Any] = {"group.id": group, "group.protocol": protocol, "isolation.level": "read_committed"}
        if protocol == "classic":
            # Otherwise the broker sets the interval.
            grouped["heartbeat.interval.ms"] = 200
        consumer = RdConsumer(topic, {**self.settings, **grouped})
        consumer.consumer.subscribe([topic])
        return consumer

    def fenced(self, problem: Exception) -> bool:
        error = problem.args[0] if isinstance(problem, ck.KafkaException) else None
        return isinstance(error, ck.KafkaError) and error.fatal() and error.code() == ck.KafkaError._FENCED


if __name__ == "__main__":
    steps.main(Confluent)
