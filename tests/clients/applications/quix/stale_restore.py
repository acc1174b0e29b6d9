"""Shows that Quix Streams loses committed state if it restores a changelog with an undecided transaction.

usage: stale_restore.py HOST:PORT     on any broker without the topics `input` and `output`

Three instances of `count.py`, each with an empty state directory, add 1 to the same key. Exits with 1 on a wrong sum.
With `--control`, the transaction is aborted in time.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition

CLIENT = {"bootstrap.servers": sys.argv[1]}
upstream = Producer({**CLIENT})
upstream.list_topics("output")
results = Consumer({**CLIENT, "group.id": "results", "isolation.level": "read_committed"})
results.assign([TopicPartition("output", 0, 0)])


def add_one() -> int:
    upstream.produce("input", "1", "key")
    upstream.flush()
    with tempfile.TemporaryDirectory() as directory:
        variables = {"KAFKA_BOOTSTRAP_SERVERS": sys.argv[1], "FENCEPOST_DIR": directory, "FENCEPOST_INSTANCE": "0"}
        command = [sys.executable, str(Path(__file__).with_name("count.py"))]
        with subprocess.Popen(command, env=os.environ | variables) as instance:
            record = results.poll(180)
            instance.terminate()
    assert record is not None, "no result"
    return int(json.loads(record.value() or "")["total"])


sums = [add_one()]
# What a crashed instance leaves behind until its transaction times out.
crashed = Producer({**CLIENT, "transactional.id": "crashed", "transaction.timeout.ms": 120_000})
crashed.init_transactions()
crashed.begin_transaction()
crashed.produce(next(it for it in upstream.list_topics().topics if it.startswith("changelog__")), "0", "other")
crashed.flush()
if "--control" in sys.argv:
    crashed.abort_transaction()
sums += [add_one(), add_one()]
print("sums:", sums)
sys.exit(sums != [1, 2, 3])
