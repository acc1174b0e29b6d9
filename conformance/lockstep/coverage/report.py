"""Prints the region coverage of the state machines from the output of `llvm-cov export` on stdin.

Exits with 1 unless unreached.toml explains every function that has an unreached region.
"""

import json
import re
import sys
import tomllib
from collections import Counter, defaultdict
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCES = HERE.parents[2] / "impl" / "src"
CODE_REGION = 0


def read_regions(export):
    """Execution counts by (file, line, column, end line, end column), summed over instantiations."""
    counts = Counter()
    for function in export["data"][0]["functions"]:
        for *span, count, file_index, _, kind in function["regions"]:
            path = Path(function["filenames"][file_index]).resolve()
            if kind == CODE_REGION and path.is_relative_to(SOURCES):
                counts[(str(path.relative_to(SOURCES)), *span)] += count
    return counts


@cache
def source(file):
    return (SOURCES / file).read_text().splitlines()


def function_at(file, line):
    """The enclosing function, as in `partition/fetch::fetch`."""
    headers = (re.search(r"\bfn (\w+)", text) for text in reversed(source(file)[:line]))
    name = next((it[1] for it in headers if it), "")
    return f"{file.removesuffix('.rs')}::{name}"


def main():
    config = tomllib.loads((HERE / "unreached.toml").read_text())
    regions = read_regions(json.load(sys.stdin))
    unreached = defaultdict(list)
    for machine, patterns in config["scope"].items():
        own = [it for it in regions if any(fnmatchcase(it[0], p) for p in patterns)]
        if not own:
            sys.exit(f"no regions in {patterns}")
        missed = [it for it in own if not regions[it]]
        reached = len(own) - len(missed)
        print(f"{machine}: {reached} of {len(own)} regions ({reached / len(own):.0%})")
        for file, line, *_ in missed:
            unreached[function_at(file, line)].append((file, line))

    problems = []
    print("\nUnreached regions:")
    for group in config["unreached"]:
        count = 0
        for pattern in group["functions"]:
            names = [name for name in unreached if fnmatchcase(name, pattern)]
            count += sum(len(unreached.pop(name)) for name in names)
            if not names:
                print(f"note: {pattern} has no unreached region")
        print(f"{count:5} {group['reason']}")
    for name, lines in sorted(unreached.items()):
        problems.append(f"{name} is not explained:")
        problems += [f"{line:6} {source(file)[line - 1].strip()}" for file, line in sorted(set(lines))]
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main()
