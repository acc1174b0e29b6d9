"""aiokafka. Its event loop has a thread, so that members keep their place in the group between two calls."""

import asyncio
import threading
from collections.abc import Awaitable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener, TopicPartition
from aiokafka.admin import AIOKafkaAdminClient, NewTopic
from aiokafka.errors import ProducerFenced

import connection
import steps
from client import Cannot, Consumer, GroupProtocol, Record

LOOP = asyncio.new_event_loop()


def run(work: Coroutine[Any, Any, Any]) -> Any:
    return asyncio.run_coroutine_threadsafe(work, LOOP).result()


class AioProducer:
    def __init__(self, settings: dict[str, Any]) -> None:
        self.sent: list[Awaitable[Any]] = []
        run(self.start(settings))

    async def start(self, settings: dict[str, Any]) -> None:
        self.producer = AIOKafkaProducer(**settings)
        await self.producer.start()

    def begin(self) -> None:
        self.sent.clear()
        run(self.producer.begin_transaction())

    def send(self, topic: str, value: str, partition: int = 0) -> None:
        self.sent.append(run(self.producer.send(topic, value.encode(), partition=partition)))

    def flush(self) -> None:
        sent, self.sent = self.sent, []

        async def all_sent() -> None:
            await asyncio.gather(*sent)

        run(all_sent())

    def send_offsets(self, member: Consumer, offsets: dict[int, int]) -> None:
        assert isinstance(member, AioMember)
        positions = {TopicPartition(member.topic, partition): next for partition, next in offsets.items()}
        run(self.producer.send_offsets_to_transaction(positions, member.group))

    def commit(self) -> None:
        run(self.producer.commit_transaction())

    def abort(self) -> None:
        run(self.producer.abort_transaction())

    def close(self) -> None:
        run(self.producer.stop())


class AioConsumer:
    def __init__(self, topic: str, settings: dict[str, Any]) -> None:
        self.topic = topic
        run(self.start(settings))

    async def start(self, settings: dict[str, Any]) -> None:
        self.consumer = AIOKafkaConsumer(auto_offset_reset="earliest", enable_auto_commit=False, **settings)
        await self.consumer.start()

    async def fetch(self) -> Any:
        return await self.consumer.getmany(timeout_ms=100)

    def poll(self) -> list[Record]:
        polled = run(self.fetch()).values()
        return [Record(it.partition, it.offset, it.value.decode()) for records in polled for it in records]

    @contextmanager
    def held(self) -> Iterator[None]:
        yield

    def close(self) -> None:
        run(self.consumer.stop())


class AioMember(AioConsumer, ConsumerRebalanceListener):  # type: ignore[misc]
    """Rebalances happen beside the application, and its offsets carry no generation that would fence a former
    owner: so a rebalance waits for the transaction in hand. A poll gives nothing while there is a rebalance."""

    def __init__(self, group: str, topic: str, settings: dict[str, Any]) -> None:
        self.group = group
        self.idle = asyncio.Event()
        self.idle.set()
        super().__init__(topic, {**settings, "group_id": group})
        self.consumer.subscribe([topic], listener=self)

    async def on_partitions_revoked(self, revoked: list[TopicPartition]) -> None:
        await self.idle.wait()

    async def on_partitions_assigned(self, assigned: list[TopicPartition]) -> None:
        pass

    async def fetch(self) -> Any:
        polled = await super().fetch()
        if polled:
            self.idle.clear()
        return polled

    @contextmanager
    def held(self) -> Iterator[None]:
        try:
            yield
        finally:
            LOOP.call_soon_threadsafe(self.idle.set)


class AioKafka:
    def __init__(self, bootstrap: str) -> None:
        self.settings = connection.keywords(bootstrap)

    def create_topic(self, name: str, partitions: int) -> None:
        async def create() -> None:
            admin = AIOKafkaAdminClient(**self.settings)
            await admin.start()
            answer = await admin.create_topics([NewTopic(name, partitions, 1)])
            await admin.close()
            problems = [problem for _, problem, *_ in answer.topic_errors if problem]
            if problems:
                raise RuntimeError(f"topic {name}: error code {problems[0]}")

        run(create())

    def producer(self, transactional_id: str | None, timeout_ms: int = 30_000) -> AioProducer:
        if transactional_id is None:
            return AioProducer(self.settings)
        transactional = {"transactional_id": transactional_id, "transaction_timeout_ms": timeout_ms}
        return AioProducer({**self.settings, **transactional})

    def reader(self, topic: str, isolation: str) -> AioConsumer:
        consumer = AioConsumer(topic, {**self.settings, "isolation_level": isolation})

        async def assign() -> None:
            partitions = await consumer.consumer._client._wait_on_metadata(topic)
            consumer.consumer.assign([TopicPartition(topic, partition) for partition in partitions])

        run(assign())
        return consumer

    def member(self, group: str, topic: str, protocol: GroupProtocol) -> AioMember:
        if protocol != "classic":
            raise Cannot("it has the classic group protocol only")
        quick = {"isolation_level": "read_committed", "heartbeat_interval_ms": 200}
        return AioMember(group, topic, {**self.settings, **quick})

    def fenced(self, problem: Exception) -> bool:
        # Later calls fail in the state that the error has left.
        return isinstance(problem, ProducerFenced) or "FATAL_ERROR" in str(problem)


if __name__ == "__main__":
    threading.Thread(target=LOOP.run_forever, daemon=True).start()
    steps.main(AioKafka)
