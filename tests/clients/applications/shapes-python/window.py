"""Sums each key's values per minute of event time. The key's first record of a later minute closes the window."""

from common import State, run_stateful, text
from confluent_kafka import Message


def aggregate(windows: State, record: Message) -> list[str]:
    key, minute, value = text(record.key()), record.timestamp()[1] // 60_000 % 60, int(text(record.value()))
    start, total = map(int, windows.get(key, f"{minute} 0").split())
    windows[key] = f"{minute} {value + total if start == minute else value}"
    return [] if start == minute else [f"minute {start}: {total}"]


run_stateful(["input"], aggregate)
