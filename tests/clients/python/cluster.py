"""What the steps share: topics and ids that no other run has, and reading."""

import secrets
from contextlib import closing

from client import Client, Consumer, Producer

COMMITTED = "read_committed"
UNCOMMITTED = "read_uncommitted"


class Cluster:
    """A client on a broker, with names of its own."""

    def __init__(self, client: Client) -> None:
        self.client = client
        self.prefix = secrets.token_hex(4)

    def own(self, name: str) -> str:
        return f"{self.prefix}-{name}"

    def topic(self, name: str, partitions: int = 1) -> str:
        """Creates a topic and returns its full name."""
        self.client.create_topic(self.own(name), partitions)
        return self.own(name)

    def producer(self, name: str, timeout_ms: int = 30_000) -> closing[Producer]:
        return closing(self.client.producer(self.own(name), timeout_ms))

    def plain_producer(self) -> closing[Producer]:
        return closing(self.client.producer(None))

    def reader(self, topic: str, isolation: str) -> closing[Consumer]:
        return closing(self.client.reader(topic, isolation))

    def read(self, topic: str, isolation: str, *expected: str) -> None:
        """The topic must begin with these values."""
        with self.reader(topic, isolation) as reader:
            same(list(expected), take(reader, len(expected)))


def take(reader: Consumer, count: int) -> list[str]:
    """Returns at least the requested number of values. A record that should be hidden displaces an expected one."""
    values: list[str] = []
    while len(values) < count:
        values += [record.value for record in reader.poll()]
    return values


def transaction(producer: Producer, *records: tuple[str, str]) -> None:
    """A committed transaction of records, each a topic and a value."""
    producer.begin()
    for topic, value in records:
        producer.send(topic, value)
    producer.commit()


def same(expected: list[str], found: list[str]) -> None:
    if expected != found:
        raise AssertionError(f"read {found} where {expected} is right")
