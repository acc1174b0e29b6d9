"""The steps, for every Python client: `main` runs them and prints a line a step."""

import os
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

from client import Cannot, Client
from cluster import COMMITTED, UNCOMMITTED, Cluster, same, take, transaction
from remote import remote
from transform import by_broker, transform

STEP_SECONDS = 60


def init(cluster: Cluster) -> None:
    # The second iteration acts as a restarted producer.
    for _ in range(2):
        with cluster.producer("init"):
            pass


def commit(cluster: Cluster) -> None:
    first, second = cluster.topic("commit-a"), cluster.topic("commit-b")
    with cluster.producer("commit") as producer:
        transaction(producer, (first, "1"), (second, "2"))
        transaction(producer, (first, "3"), (second, "4"))
    cluster.read(first, COMMITTED, "1", "3")
    cluster.read(second, COMMITTED, "2", "4")


def abort(cluster: Cluster) -> None:
    topics = cluster.topic("abort-a"), cluster.topic("abort-b")
    with cluster.producer("abort") as producer:
        producer.begin()
        for topic in topics:
            producer.send(topic, "aborted")
        # An abort drops what was not sent yet.
        producer.flush()
        producer.abort()
        transaction(producer, *((topic, "after") for topic in topics))
    for topic in topics:
        cluster.read(topic, COMMITTED, "after")
        cluster.read(topic, UNCOMMITTED, "aborted", "after")


def fence(cluster: Cluster) -> None:
    topic = cluster.topic("fence")
    with cluster.producer("fence") as zombie:
        zombie.begin()
        zombie.send(topic, "zombie")
        zombie.flush()
        with cluster.producer("fence") as successor:
            zombie.send(topic, "zombie again")
            refused(cluster, zombie.flush)
            refused(cluster, zombie.commit)
            refused(cluster, zombie.begin)
            transaction(successor, (topic, "successor"))
    cluster.read(topic, COMMITTED, "successor")


def timeout(cluster: Cluster) -> None:
    topic = cluster.topic("timeout")
    with cluster.producer("timeout", 1_000) as idle, cluster.plain_producer() as plain:
        idle.begin()
        idle.send(topic, "late")
        idle.flush()
        plain.send(topic, "behind it")
        plain.flush()
        cluster.read(topic, COMMITTED, "behind it")
        refused(cluster, idle.commit)


def isolation(cluster: Cluster) -> None:
    topic = cluster.topic("isolation")
    with (
        cluster.producer("isolation") as producer,
        cluster.plain_producer() as plain,
        cluster.reader(topic, COMMITTED) as committed,
    ):
        transaction(producer, (topic, "before"))
        producer.begin()
        producer.send(topic, "open")
        producer.flush()
        plain.send(topic, "behind it")
        plain.flush()
        cluster.read(topic, UNCOMMITTED, "before", "open", "behind it")
        same(["before"], take(committed, 1))
        end = time.monotonic() + 0.5
        while time.monotonic() < end:
            same([], [record.value for record in committed.poll()])
        Path(os.environ.get("TEST_PAUSE", os.devnull)).read_bytes()
        producer.commit()
        same(["open", "behind it"], take(committed, 2))


def partitions(cluster: Cluster) -> None:
    topic = cluster.topic("partitions", 10)
    with cluster.producer("partitions") as producer:
        for value, end in ("aborted", producer.abort), ("committed", producer.commit):
            producer.begin()
            for partition in range(10):
                producer.send(topic, f"{value} {partition}", partition)
            producer.flush()
            end()
    with cluster.reader(topic, COMMITTED) as reader:
        same([f"committed {partition}" for partition in range(10)], sorted(take(reader, 10)))


def recover(cluster: Cluster) -> None:
    topic = cluster.topic("recover")
    with cluster.producer("recover") as producer:
        try:
            transaction(producer, (topic, "first"))
        except Exception:
            producer.abort()
        transaction(producer, (topic, "second"))


STEPS: dict[str, Callable[[Cluster], None]] = {
    "init": init,
    "commit": commit,
    "abort": abort,
    "fence": fence,
    "timeout": timeout,
    "transform": transform,
    "kip-848": by_broker,
    "isolation": isolation,
    "partitions": partitions,
    "recover": recover,
}


def refused(cluster: Cluster, call: Callable[[], None]) -> None:
    """The call must fail because the producer is fenced. Some clients report that reason only after a delay."""
    end = time.monotonic() + 3
    while True:
        try:
            call()
        except Exception as problem:
            if cluster.client.fenced(problem):
                return
            if time.monotonic() > end:
                raise
            time.sleep(0.05)
        else:
            raise AssertionError("a call succeeded that should have been rejected")


def outcome(name: str, cluster: Cluster) -> str:
    lines = [f"failed {name}: not done in {STEP_SECONDS} seconds"]

    def run() -> None:
        try:
            STEPS[name](cluster)
            lines.append(f"ok {name}")
        except Cannot as reason:
            lines.append(f"cannot {name}: {reason}")
        except Exception as problem:
            said = " ".join(f"{type(problem).__name__} {problem}".split())
            lines.append(f"failed {name}: {said}")

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    thread.join(STEP_SECONDS)
    return lines[-1]


def main(connect: Callable[[str], Client]) -> None:
    """Arguments: HOST:PORT, and the steps where not all are meant."""
    bootstrap, *named = sys.argv[1:]
    if named[:1] == ["remote"]:
        remote(connect(bootstrap), named[1])
    cluster = Cluster(connect(bootstrap))
    for name in STEPS:
        if not named or name in named:
            print(outcome(name, cluster), flush=True)
    # Threads of a step that hangs would keep the process alive.
    os._exit(0)
