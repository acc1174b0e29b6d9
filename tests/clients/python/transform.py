"""Consume, transform, produce: two members of a group copy a topic, and the second joins in the middle."""

import threading
import time
from collections.abc import Callable
from contextlib import closing

from client import GroupProtocol, Record
from cluster import COMMITTED, Cluster, same, take, transaction

PARTITIONS = 4
# Copies that show that a member has its share.
SHARE = 20


class Member:
    """Copies one topic to another, each poll in a transaction with its offsets."""

    def __init__(self, cluster: Cluster, protocol: GroupProtocol, name: str, source: str, target: str) -> None:
        self.consumer = cluster.client.member(cluster.own(f"{protocol}-copiers"), source, protocol)
        self.producer = cluster.client.producer(cluster.own(f"{protocol}-{name}"))
        self.target = target
        self.count = 0
        self.problem: Exception | None = None
        self.stopping = False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def copied(self) -> int:
        """How many records it has copied in committed transactions."""
        if self.problem:
            raise self.problem
        return self.count

    def run(self) -> None:
        try:
            while not self.stopping:
                with self.consumer.held():
                    self.copy(self.consumer.poll())
        except Exception as problem:
            self.problem = problem

    def copy(self, records: list[Record]) -> None:
        if not records:
            return
        self.producer.begin()
        for record in records:
            self.producer.send(self.target, f"copy of {record.value}")
        offsets = {record.partition: record.offset + 1 for record in records}
        self.producer.send_offsets(self.consumer, offsets)
        self.producer.commit()
        self.count += len(records)

    def close(self) -> None:
        self.stopping = True
        self.thread.join()
        self.consumer.close()
        self.producer.close()


def transform(cluster: Cluster, protocol: GroupProtocol = "classic") -> None:
    source = cluster.topic(f"{protocol}-input", PARTITIONS)
    target = cluster.topic(f"{protocol}-output")
    sent = 0

    with cluster.plain_producer() as feed:

        def feed_until(done: Callable[[], bool]) -> None:
            nonlocal sent
            while not done():
                feed.send(source, f"{sent:06}", sent % PARTITIONS)
                sent += 1
                time.sleep(0.005)

        with closing(Member(cluster, protocol, "first", source, target)) as first:
            feed_until(lambda: first.copied() >= SHARE)
            with closing(Member(cluster, protocol, "second", source, target)) as second:
                feed_until(lambda: second.copied() >= SHARE)
                before = first.copied()
                feed_until(lambda: first.copied() >= before + SHARE)
                feed.flush()
                while first.copied() + second.copied() < sent:
                    time.sleep(0.01)
    with cluster.producer("last") as last:
        transaction(last, (target, "end"))
    expected = [f"copy of {number:06}" for number in range(sent)] + ["end"]
    with cluster.reader(target, COMMITTED) as reader:
        same(expected, sorted(take(reader, sent + 1)))


def by_broker(cluster: Cluster) -> None:
    """By the protocol of KIP-848, in which the broker assigns the partitions."""
    transform(cluster, "consumer")
