"""Joins `input` with `payments` on the order number, which is the value of both."""

from common import State, run_stateful, text
from confluent_kafka import Message


def join(waiting: State, record: Message) -> list[str]:
    order = text(record.value())
    if order in waiting:
        return [f"order {order} is paid"]
    waiting[order] = text(record.topic())
    return []


run_stateful(["input", "payments"], join)
