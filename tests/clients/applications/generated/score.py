"""Generates applications, and checks that `fencepost chaos` passes each correct one and finds the bug in its twin."""

import argparse
import itertools
import json
import random
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

STATELESS, STATEFUL, GROUP = "copy|filter|fan-out", "count|window|join", "eager|cooperative|kip-848"
BATCHES = "polled|timed|full-10|full-7"

# An application has one building block from each choice of a line.
FAMILIES = [
    f"processor {STATELESS} {GROUP} {BATCHES} exit|rewind|dead-letters per-instance|per-partition silent|status",
    f"processor {STATEFUL} {GROUP} {BATCHES} exit|rewind per-instance|per-partition memory|checkpoint",
    f"processor {STATELESS}|{STATEFUL} assign {BATCHES} exit|rewind",
    f"stored-offsets {STATELESS}|{STATEFUL} {GROUP} {BATCHES} silent|status",
    f"upsert {STATELESS} {GROUP} {BATCHES} silent|status",
    "position|lease",
]

# Each bug, and the blocks without which it is none.
BUGS = [
    ("reads-aborted", "processor|stored-offsets copy|filter|fan-out|count"),
    ("auto-commit", "processor"),
    ("offsets-first", "processor"),
    ("offsets-last", "processor"),
    ("two-transactions", "processor"),
    ("commits-on-sigterm", "processor timed|full-10|full-7"),
    ("no-generation", "per-instance eager|cooperative"),
    ("changing-id", "assign"),
    ("commits-other-partitions", "per-partition"),
    ("plain-audit", "processor fan-out"),
    ("no-rewind", "rewind"),
    ("rewinds-once", "rewind"),
    ("one-dead-letter", "dead-letters"),
    ("keeps-revoked-records", f"processor {GROUP} timed|full-10|full-7"),
    # With a producer per partition, the other instance fences the one that has the stale data.
    ("keeps-revoked-position", "per-instance"),
    ("keeps-revoked-state", "per-instance count|window"),
    ("no-rollback", "rewind count|window"),
    ("no-restore", f"processor {STATEFUL}"),
    ("needs-checkpoint", "checkpoint"),
    ("plain-changelog", "processor count|window"),
    ("restores-aborted", "processor count|window"),
    ("restores-to-stable-offset", f"processor count|window per-instance {GROUP}"),
    ("two-transactions", "stored-offsets"),
    ("unfenced", "stored-offsets"),
    ("keeps-revoked-state", "stored-offsets count|window"),
    ("offsets-first", "upsert"),
    ("no-id", "upsert"),
    ("id-from-batch", "upsert polled|timed"),
    ("two-transactions", "position"),
    ("restores-before-fencing", "position"),
    ("marks-early", "lease"),
    ("ignores-failed-send", "lease"),
]


@dataclass
class Case:
    blocks: str
    bug: str = ""
    options: str = ""
    evidence: str = ""


# Each of these needs only the named faults, and its report must contain the evidence.
ROUND_TRIP = "--fault schedule --schedules 1"
QUICK = [
    Case("count eager polled per-instance memory", "", ROUND_TRIP, '"reached": ["a partition moves'),
    Case("count eager polled per-instance memory", "keeps-revoked-state", ROUND_TRIP, "state of a revoked partition"),
    Case("processor copy polled dead-letters", "", "--fault abortable-error@Produce:default", "dead-letter topic"),
    Case("processor copy full-7 eager", "", "--fault rebalance@EndTxn"),
    Case("processor join polled memory", "no-restore", "--fault kill@EndTxn:default", "its changelog"),
    Case("upsert polled status", "no-id", "--fault delayed-kill@OffsetCommit:default", "same database transaction"),
    Case("upsert polled", "", "--fault retriable-error@OffsetCommit --require-complete"),
    Case("position", "restores-before-fencing", "--fault takeover@InitProducerId", "only then read the position"),
    Case("position", "two-transactions", "--fault kill@EndTxn:default", "same Kafka transaction"),
]


def generate(required: str, rng: random.Random) -> str:
    shapes = (itertools.product(*(choice.split("|") for choice in family.split())) for family in FAMILIES)
    fitting = [
        shape
        for shape in itertools.chain(*shapes)
        if all(set(choice.split("|")) & set(shape) for choice in required.split())
    ]
    return " ".join(rng.choice(fitting))


def options(blocks: list[str], program: list[str]) -> list[str]:
    """What the guide tells a user to pass for such an application."""
    if "lease" in blocks or "position" in blocks:
        compare = "distinct" if "lease" in blocks else "record"
        return ["--output", "output", "--setup", shlex.join([*program, "fill"]), "--compare", compare]
    inputs = ["--input", "input,payments" if "join" in blocks else "input"]
    if "processor" not in blocks:
        return [*inputs, "--verify", shlex.join([*program, "dump"])]
    outputs = ["--output", "output,audit" if "fan-out" in blocks else "output"]
    return [*inputs, *outputs, *["--lose-dir"] * ("checkpoint" in blocks)]


def run(fencepost: str, case: Case) -> int:
    """Returns the exit code of `fencepost chaos`, or -1 if the evidence is missing."""
    program, blocks = [sys.executable, "-B", str(Path(__file__).with_name("application.py"))], case.blocks.split()
    with tempfile.TemporaryDirectory() as artifacts:
        command = [fencepost, "chaos", "--json", "--artifacts", artifacts, "--stall-timeout", "20s"]
        command += [*options(blocks, program), *case.options.split(), "--", *program, *blocks, *case.bug.split()]
        done = subprocess.run(command, capture_output=True, text=True)
    report = json.loads(done.stdout or "{}")
    code = done.returncode if case.evidence in json.dumps(report) else -1
    notable = [it for it in report.get("runs", []) if it["status"] in ("failed", "inconclusive")]
    outcome = f"exit {code} in {report.get('seconds', 0):.0f} s {notable[0]['fault'] if notable else ''}"
    print(f"{case.blocks}: {case.bug or 'correct'}: {outcome}", flush=True)
    if code != bool(case.bug):
        print(json.dumps(notable[:1]), report.get("warnings"), done.stderr, shlex.join(command), file=sys.stderr)
    return code


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("fencepost", help="the binary")
    parser.add_argument("--quick", action="store_true", help="run a small sample with selected faults")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--correct", type=int, default=len(BUGS), help="the number of correct twins to run")
    parser.add_argument("--jobs", type=int, default=1, help="the number of applications to test at a time")
    parser.add_argument("--options", default="", help="further options of fencepost chaos")
    parser.add_argument("--bugs", nargs="*", help="plant only these bugs")
    args = parser.parse_args()
    rng = random.Random(args.seed)
    if args.quick:
        cases = [Case(generate(it.blocks, rng), it.bug, it.options, it.evidence) for it in QUICK]
    else:
        cases = [Case(generate(blocks, rng), bug, args.options) for bug, blocks in BUGS]
        cases[:0] = [Case(it.blocks, "", it.options) for it in rng.sample(cases, min(args.correct, len(cases)))]
        cases = [case for case in cases if args.bugs is None or case.bug in ["", *args.bugs]]
    with ThreadPoolExecutor(args.jobs) as pool:
        codes = list(pool.map(lambda case: run(args.fencepost, case), cases))
    buggy = [code for case, code in zip(cases, codes, strict=True) if case.bug]
    correct = [code for case, code in zip(cases, codes, strict=True) if not case.bug]
    print(f"found {buggy.count(1)} of {len(buggy)} bugs, and {buggy.count(0)} passed")
    print(f"passed {correct.count(0)} of {len(correct)} correct applications, and accused {correct.count(1)}")
    # Some faults race with the application, so the complete score varies.
    sys.exit(any(correct) or buggy.count(1) < len(buggy) * (1 if args.quick else 0.85))


if __name__ == "__main__":
    main()
