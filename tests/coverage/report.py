"""Prints the coverage of production code from the output of `llvm-cov export` on stdin.

Exits with 1 unless the TOML file in the argument explains all that was not reached. Its `unit` is "regions",
or "functions" to count only whether each function was entered.
"""

import json
import re
import sys
import tomllib
from collections import Counter, defaultdict
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

REPOSITORY = Path(__file__).resolve().parents[2]
CODE_REGION = 0


class Region(NamedTuple):
    file: Path
    line: int
    column: int = 0
    end_line: int = 0
    end_column: int = 0


def read_regions(export: Any, root: Path) -> Counter[Region]:
    """Execution counts, summed over instantiations."""
    counts: Counter[Region] = Counter()
    for function in export["data"][0]["functions"]:
        files = [Path(name).resolve() for name in function["filenames"]]
        for *span, count, file_index, _, kind in function["regions"]:
            if kind == CODE_REGION and files[file_index].is_relative_to(root):
                counts[Region(files[file_index], *span)] += count
    return counts


@cache
def source(file: Path) -> list[str]:
    return file.read_text().splitlines()


def enclosing_function(region: Region) -> tuple[int, str]:
    """Its first line and its name."""
    for line in range(region.line, 0, -1):
        if header := re.search(r"\bfn (\w+)", source(region.file)[line - 1]):
            return line, header[1]
    return region.line, ""


def by_function(regions: Counter[Region]) -> Counter[Region]:
    counts: Counter[Region] = Counter()
    for region, count in regions.items():
        counts[Region(region.file, enclosing_function(region)[0])] += count
    return counts


def main() -> None:
    config = tomllib.loads(Path(sys.argv[1]).read_text())
    root, unit = REPOSITORY / config["root"], config["unit"]
    counts = read_regions(json.load(sys.stdin), root)
    if unit == "functions":
        counts = by_function(counts)
    unreached = defaultdict(list)
    for component, patterns in config["scope"].items():
        own = [it for it in counts if any(fnmatchcase(str(it.file.relative_to(root)), pattern) for pattern in patterns)]
        if not own:
            sys.exit(f"no {unit} in {patterns}")
        missed = [it for it in own if not counts[it]]
        reached = len(own) - len(missed)
        print(f"{component}: {reached} of {len(own)} {unit} ({reached / len(own):.0%})")
        for region in missed:
            module = region.file.relative_to(root).with_suffix("")
            unreached[f"{module}::{enclosing_function(region)[1]}"].append(region)

    problems = []
    print(f"\nUnreached {unit}:")
    for group in config["unreached"]:
        count = 0
        for pattern in group["functions"]:
            names = [name for name in unreached if fnmatchcase(name, pattern)]
            count += sum(len(unreached.pop(name)) for name in names)
            if not names:
                print(f"note: {pattern} matches nothing that is unreached")
        print(f"{count:5} {group['reason']}")
    for name, regions in sorted(unreached.items()):
        problems.append(f"{name} is not explained:")
        lines = sorted({(it.file, it.line) for it in regions})
        problems += [f"{line:6} {source(file)[line - 1].strip()}" for file, line in lines]
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main()
