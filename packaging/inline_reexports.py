"""Makes a library's rustdoc JSON contain what it re-exports from other libraries.

usage: inline_reexports.py LIBRARY.json OTHER.json...

cargo-semver-checks reads one library at a time, and reports an item that has moved to another as removed.
"""

import json
import sys
from pathlib import Path
from typing import Any

# Lists of item IDs. A single one is under "id".
ID_LISTS = {"items", "impls", "fields", "variants", "implementations", "tuple"}
ID_RANGE = 10_000_000


def renumbered(value: Any, offset: int, is_id: bool = False) -> Any:
    """Adds the offset to every item ID."""
    if isinstance(value, dict):
        return {key: renumbered(it, offset, key == "id" or key in ID_LISTS) for key, it in value.items()}
    if isinstance(value, list):
        return [renumbered(it, offset, is_id) for it in value]
    return value + offset if is_id and isinstance(value, int) else value


def inline(library: dict[str, Any], other: dict[str, Any], offset: int) -> None:
    """Copies the other library's items, and points the re-exports of them at the copies."""
    defined = {
        (*it["path"], it["kind"]): int(key) + offset for key, it in other["paths"].items() if it["crate_id"] == 0
    }
    for item in library["index"].values():
        use = item["inner"].get("use")
        if use and (target := library["paths"].get(str(use["id"]))):
            use["id"] = defined.get((*target["path"], target["kind"]), use["id"])
    for table in "index", "paths":
        for key, item in other[table].items():
            library[table][str(int(key) + offset)] = renumbered(item, offset)


def main() -> None:
    path, *others = map(Path, sys.argv[1:])
    library = json.loads(path.read_text())
    for number, other in enumerate(others, 1):
        inline(library, json.loads(other.read_text()), number * ID_RANGE)
    path.write_text(json.dumps(library))


if __name__ == "__main__":
    main()
