"""Generates applications with and without a bug, and scores the verdicts, advice and replays of `fencepost chaos`."""

import argparse
import itertools
import json
import random
import re
import shlex
import subprocess
import sys
import tempfile
from collections import Counter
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

# Each bug, the blocks without which it is none, and a pattern that advice for it must match.
BUGS = [
    ("reads-aborted", "processor|stored-offsets copy|filter|fan-out|count", "isolation.level=read_committed on"),
    ("auto-commit", "processor", "enable.auto.commit=false"),
    ("offsets-first", "processor", "enable.auto.commit=false"),
    ("offsets-last", "processor", "enable.auto.commit=false"),
    ("two-transactions", "processor", "different transactions"),
    ("commits-on-sigterm", "processor timed|full-10|full-7", "after SIGTERM"),
    ("no-generation", "per-instance eager|cooperative", "no group generation"),
    ("changing-id", "assign", "same transactional.id"),
    ("commits-other-partitions", "per-partition", "different transactions"),
    ("plain-audit", "processor fan-out", "transactional producer"),
    ("no-rewind", "rewind", "seek to the committed"),
    ("rewinds-once", "rewind", "seek to the committed"),
    ("one-dead-letter", "dead-letters", "dead letters"),
    ("keeps-revoked-records", f"processor {GROUP} timed|full-10|full-7", "On revocation"),
    # With a producer per partition, the other instance fences the one that has the stale data.
    ("keeps-revoked-position", "per-instance", "On revocation"),
    ("keeps-revoked-state", "per-instance count|window", "On revocation"),
    ("no-rollback", "rewind count|window", "Roll back the state"),
    ("no-restore", f"processor {STATEFUL}", "its changelog"),
    ("needs-checkpoint", "checkpoint", "files under"),
    ("plain-changelog", "processor count|window", "transactional producer"),
    ("restores-aborted", "processor count|window", "Restore state with"),
    ("restores-to-stable-offset", f"processor count|window per-instance {GROUP}", "high watermark"),
    ("two-transactions", "stored-offsets", "same database transaction"),
    ("unfenced", "stored-offsets", "cannot fence a database"),
    ("keeps-revoked-state", "stored-offsets count|window", "On revocation"),
    ("offsets-first", "upsert", "finish it first"),
    ("no-id", "upsert", "idempotent"),
    ("id-from-batch", "upsert polled|timed", "idempotent"),
    ("two-transactions", "position", "same Kafka transaction"),
    ("restores-before-fencing", "position", "Initialize the producer first"),
    ("marks-early", "lease", "Mark a row"),
    ("ignores-failed-send", "lease", "every send|Mark a row"),
]


@dataclass
class Case:
    blocks: str
    bug: str = ""
    options: str = ""
    evidence: str = ""
    advice: str = ""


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


def run(fencepost: str, case: Case) -> list[str]:
    """Returns the case's scores."""
    program, blocks = [sys.executable, "-B", str(Path(__file__).with_name("application.py"))], case.blocks.split()
    with tempfile.TemporaryDirectory() as artifacts:
        command = [fencepost, "chaos", "--json", "--artifacts", artifacts, "--stall-timeout", "20s", "--budget", "1h"]
        command += [*options(blocks, program), *case.options.split(), "--", *program, *blocks, *case.bug.split()]
        done = subprocess.run(command, capture_output=True, text=True)
        report = json.loads(done.stdout or "{}")
        failed = [it for it in report.get("runs", []) if it["status"] == "failed"]
        is_right = done.returncode == bool(case.bug) and case.evidence in json.dumps(report)
        scores = [("false alarm", "correct passed", "bug missed", "bug found")[2 * bool(case.bug) + is_right]]
        for it in failed:
            grade = "omitted" if not it["fix"] else "right" if re.search(case.advice, it["fix"]) else "wrong"
            scores.append(f"advice {grade}")
        if repeatable := [it for it in failed if it["rate"] and it["rate"]["failures"] and case.advice]:
            replay = subprocess.run(command[:3] + shlex.split(repeatable[0]["replay"])[2:], capture_output=True)
            scores.append("replay failed" if replay.returncode == 1 else "replay passed")
    print(f"{case.blocks}: {case.bug or 'correct'}: {report.get('seconds', 0):.0f} s, {', '.join(scores)}", flush=True)
    if not is_right or {"advice omitted", "advice wrong", "replay passed"} & set(scores):
        print(shlex.join(command), done.stderr, json.dumps(report), sep="\n", file=sys.stderr, flush=True)
    return scores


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
        cases = [Case(generate(blocks, rng), bug, args.options, advice=advice) for bug, blocks, advice in BUGS]
        cases[:0] = [Case(it.blocks, "", it.options) for it in rng.sample(cases, min(args.correct, len(cases)))]
        cases = [case for case in cases if args.bugs is None or case.bug in ["", *args.bugs]]
    with ThreadPoolExecutor(args.jobs) as pool:
        score = Counter(itertools.chain(*pool.map(lambda case: run(args.fencepost, case), cases)))
    print(*(f"{name}: {count}" for name, count in sorted(score.items())), sep="\n")
    # Some faults race with the application, so the complete score varies.
    # Advice needs requests that lead to the damage, and a bug in a database or a file often leaves none.
    limits = {"false alarm": 0, "bug missed": 0.15, "advice wrong": 0.05, "advice omitted": 0.4, "replay passed": 0.1}
    for name, share in limits.items():
        total = sum(count for other, count in score.items() if other.split()[0] == name.split()[0])
        if score[name] > (0 if args.quick else share * total):
            sys.exit(f"{name}: {score[name]} of {total}")


if __name__ == "__main__":
    main()
