"""Publishes the rows of a SQLite outbox to `output`. The argument `fill` creates the table.

It writes its position to Kafka, in the transaction of the rows. The buggy version deletes them after the commit
instead, and `early` deletes them before it.
"""

import sqlite3
import sys
import time

from common import DATABASE, IS_BUGGY, new_producer, restore

IS_EARLY = "early" in sys.argv
database = sqlite3.connect(DATABASE, isolation_level=None, timeout=60)


def main() -> None:
    deletes = IS_BUGGY or IS_EARLY
    producer = new_producer("relay", *([] if deletes else ["position"]))
    last = 0 if deletes else int(restore("position", 0).get("last", 0))
    while True:
        rows = database.execute("SELECT id, event FROM outbox WHERE id > ? ORDER BY id LIMIT 5", (last,)).fetchall()
        if not rows:
            time.sleep(0.1)
            continue
        last = rows[-1][0]
        if IS_EARLY:
            database.execute("DELETE FROM outbox WHERE id <= ?", (last,))
        producer.begin_transaction()
        for number, event in rows:
            producer.produce("output", event, str(number))
        if not deletes:
            producer.produce("position", str(last), "last", 0)
        producer.commit_transaction()
        if IS_BUGGY:
            database.execute("DELETE FROM outbox WHERE id <= ?", (last,))


if "fill" in sys.argv:
    database.execute("BEGIN")
    database.execute("CREATE TABLE outbox (id INTEGER PRIMARY KEY, event TEXT)")
    database.executemany("INSERT INTO outbox (event) VALUES (?)", [(f"event {it}",) for it in range(40)])
    database.execute("COMMIT")
else:
    main()
