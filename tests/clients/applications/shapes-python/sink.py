"""Copies `input` to SQLite. The argument `dump` prints the table.

It resumes from offsets that it stores in the transaction of the rows, and commits them to Kafka only for monitoring,
or not at all with `silent`. The buggy version resumes from those in Kafka. With `split`, it stores the offsets in a
second database transaction. With `commit-first`, it commits the later records before it writes them.
"""

import sqlite3
import sys
import time

from common import DATABASE, IS_BUGGY, batches, new_consumer, next_offsets, text
from confluent_kafka import Consumer, TopicPartition

database = sqlite3.connect(DATABASE, isolation_level=None, timeout=60)
database.execute("CREATE TABLE IF NOT EXISTS rows (value TEXT)")
database.execute("CREATE TABLE IF NOT EXISTS offsets (part INTEGER PRIMARY KEY, next INTEGER)")


def stored_offsets() -> dict[int, int]:
    return dict(database.execute("SELECT part, next FROM offsets"))


def resume(consumer: Consumer, partitions: list[TopicPartition]) -> None:
    if not IS_BUGGY:
        offsets = stored_offsets()
        consumer.assign([TopicPartition(it.topic, it.partition, offsets.get(it.partition, 0)) for it in partitions])


def main() -> None:
    consumer = new_consumer()
    consumer.subscribe(["input"], on_assign=resume)
    for batch in batches(consumer):
        if "commit-first" in sys.argv and any(int(text(it.value())) > 15 for it in batch):
            consumer.commit(offsets=next_offsets(batch), asynchronous=True)
            time.sleep(1)
        database.execute("BEGIN IMMEDIATE")
        # Another instance may have stored these records since they were fetched.
        offsets = stored_offsets()
        batch = [it for it in batch if (it.offset() or 0) >= offsets.get(it.partition() or 0, 0)]
        database.executemany("INSERT INTO rows VALUES (?)", [(text(it.value()),) for it in batch])
        if "split" in sys.argv:
            database.execute("COMMIT")
            database.execute("BEGIN IMMEDIATE")
        if not IS_BUGGY:
            positions = [(it.partition, it.offset) for it in next_offsets(batch)]
            database.executemany("INSERT OR REPLACE INTO offsets VALUES (?, ?)", positions)
        database.execute("COMMIT")
        if batch and "silent" not in sys.argv:
            consumer.commit(offsets=next_offsets(batch), asynchronous=False)


if "dump" in sys.argv:
    for (value,) in database.execute("SELECT value FROM rows"):
        print(value)
else:
    main()
