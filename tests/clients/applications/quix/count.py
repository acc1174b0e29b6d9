"""Keeps a running sum per key with Quix Streams, in RocksDB and a changelog topic."""

import os
from pathlib import Path

from quixstreams import Application, State


def add(value: int, state: State[str, int]) -> dict[str, int]:
    total = state.get("total", 0) + value
    state.set("total", total)
    return {"value": value, "total": total}


application = Application(
    broker_address=os.environ["KAFKA_BOOTSTRAP_SERVERS"],
    consumer_group="quix",
    auto_offset_reset="earliest",
    processing_guarantee="exactly-once",
    commit_interval=0.5,
    state_dir=Path(os.environ["FENCEPOST_DIR"]) / os.environ["FENCEPOST_INSTANCE"],
    consumer_extra_config={"metadata.recovery.strategy": "none"},
    producer_extra_config={"metadata.recovery.strategy": "none"},
)
application.dataframe(application.topic("input")).apply(add, stateful=True).to_topic(application.topic("output"))
application.run()
