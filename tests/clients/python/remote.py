"""A producer that a test operates through standard input (see ../README.md)."""

import os
import sys
from typing import NoReturn

from client import Client, Producer


def perform(producer: Producer, command: str, *arguments: str) -> None:
    match command:
        case "begin":
            producer.begin()
        case "send":
            topic, partition, value = arguments
            producer.send(topic, value, int(partition))
        case "flush":
            producer.flush()
        case "commit":
            # aiokafka reports a failed send only through its future.
            producer.flush()
            producer.commit()
        case "abort":
            producer.abort()
        case _:
            raise ValueError(f"unknown command {command}")


def remote(client: Client, transactional_id: str) -> NoReturn:
    producer = client.producer(transactional_id)
    print("ok", flush=True)
    for line in sys.stdin:
        try:
            perform(producer, *line.split())
            print("ok", flush=True)
        except Exception as problem:
            print("failed", *f"{type(problem).__name__} {problem}".split(), flush=True)
    os._exit(0)
