"""The interface that the steps use. Each client's program implements it."""

from contextlib import AbstractContextManager
from typing import Literal, NamedTuple, Protocol

# Who assigns a group's partitions: its leader, or the broker, as of KIP-848.
GroupProtocol = Literal["classic", "consumer"]


class Cannot(Exception):
    """The client does not support the feature."""


class Record(NamedTuple):
    """A record as a consumer hands it out."""

    partition: int
    offset: int
    value: str


class Consumer(Protocol):
    """Reads one topic from its beginning, or its share of it as a member of a group."""

    def poll(self) -> list[Record]:
        """Returns the available records, waiting at most 100 ms."""

    def held(self) -> AbstractContextManager[None]:
        """Holds off rebalances meanwhile."""

    def close(self) -> None: ...


class Producer(Protocol):
    """A producer; with a transactional id it is initialised."""

    def begin(self) -> None: ...

    def send(self, topic: str, value: str, partition: int = 0) -> None: ...

    def flush(self) -> None:
        """Waits until everything sent is acknowledged, and raises if a record is rejected."""

    def send_offsets(self, member: Consumer, offsets: dict[int, int]) -> None:
        """Adds, by partition, the next offset to read."""

    def commit(self) -> None: ...

    def abort(self) -> None: ...

    def close(self) -> None: ...


class Client(Protocol):
    """One client library on one broker."""

    def create_topic(self, name: str, partitions: int) -> None: ...

    def producer(self, transactional_id: str | None, timeout_ms: int = 30_000) -> Producer: ...

    def reader(self, topic: str, isolation: str) -> Consumer: ...

    def member(self, group: str, topic: str, protocol: GroupProtocol) -> Consumer:
        """Raises `Cannot` where the client does not speak the protocol."""

    def fenced(self, problem: Exception) -> bool:
        """Whether the error is the fatal one of a fenced producer."""
