#!/usr/bin/env python3
"""Searches for ten of the aimed findings of "Found with seedstorm" with generic faults, and shrinks what it finds.

    benches/search/found.py PROGRAM FOLDER [SOFTWARE/FAULT]...

Each search has the programs, the workload and the length of the finding's scenario, but none of its faults. It shrinks
the first violation of that scenario's property. If that needs none of the kinds of fault that the finding's row has,
it is another bug, and the search goes on without the kinds that it needs: for 10 minutes in all, on one thread. FOLDER
gets the shrunk scenarios; read them to see whether they show the same bug.

examples/found/install.sh must have installed the software, and the examples must be built beside PROGRAM.
"""

import json
import random
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from run import timed

ROOT = Path(__file__).resolve().parents[2]
LIMIT, SHRINK_LIMIT = 600, 60
# What the rows call each kind of fault.
IN_ROWS = {"crash": "power failure", "sync_fail": "failed sync", "disk_full": "full disk"}


def aimed() -> dict[str, str]:
    """Returns the aimed findings, each with the faults that its row has."""
    rows = (ROOT / "examples/found/README.md").read_text()
    return dict(re.findall(r"<br>\[`(\S+)`\]\S+ \| ([^|]+) \| yes \|", rows))


def milliseconds(span: str) -> int:
    return int(span[:-2]) if span.endswith("ms") else int(span[:-1]) * 1000


def generic_faults(scenario: Any) -> dict[str, Any]:
    """The same faults for all, with times in proportion to the length of the run."""
    window = milliseconds(scenario["run_for"]) - milliseconds(scenario.get("boot", {}).get("lasts", "0s"))
    often, rarely, short = f"{window // 2}ms", f"{window * 3 // 2}ms", ["1ms", f"{window // 10}ms"]
    who = {"who": {"group": "server"}} if scenario["protocol"] == "program" else {}
    return {
        "crash": {"every": often, "down": short, **who},
        "kill": {"every": often, "down": short, **who},
        "pause": {"every": often, "lasts": short, **who},
        "partition": {"every": often, "lasts": ["1ms", f"{window // 2}ms"]},
        "sync_fail": {"every": rarely, "down": short, **who},
        "disk_full": {"every": rarely, "lasts": short, **who},
    }


def first_violation(program: str, scenario: Path, wanted: str, limit: float) -> tuple[str | None, float]:
    """Returns the reproducer of the first violation of this property, and the time until then."""
    options = f"--for {round(limit) + 1}s --jobs 1 --recheck-every 0 --no-shrink --no-reports --out {scenario.parent}"
    command, began = [program, "gate", str(scenario), *options.split()], time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as gate:
        for line in gate.stderr or []:
            found = re.match(rf"found: .*: (?:seed|branch) \d+: {wanted}: .* the reproducer is (\S+)$", line)
            if found:
                gate.kill()
                return found[1], time.monotonic() - began
    return None, limit


def search(program: str, name: str, row: str, folder: Path) -> str:
    """Returns the cells of a finding's row: the time until it was found, and the faults that shrinking leaves."""
    software, fault = name.split("/")
    source = ROOT / f"examples/found/{name}.json"
    if not source.exists():
        source = ROOT / f"examples/{software.replace('-', '_')}/scenarios/{fault}.json"
        program = str(Path(program).parent / f"examples/{software}-under-seedstorm")
    scenario, path = json.loads(source.read_text()), folder / f"{fault}.json"
    wanted = scenario.pop("expect")["violates"]
    scenario.pop("max_seeds", None)
    faults, spent, others = generic_faults(scenario), 0.0, ""
    while spent < LIMIT:
        path.write_text(json.dumps({**scenario, "faults": faults}))
        reproducer, seconds = first_violation(program, path, wanted, LIMIT - spent)
        spent += seconds
        if not reproducer:
            break
        options = f"--time {SHRINK_LIMIT}s --jobs 1 --force --out {folder}/{fault}.shrunk.json"
        shrunk, _ = timed(program, "shrink", reproducer, *options.split())
        kinds = [next(iter(entry["kind"])) for entry in shrunk["scenario"]["faults"].get("timeline", [])]
        if not kinds or any(IN_ROWS.get(kind, kind) in row for kind in kinds):
            return f"{spent:.0f} s{others} | {', '.join(kinds) or 'none'}"
        faults = {kind: spec for kind, spec in faults.items() if kind not in kinds}
        others += f", after another bug with {' and '.join(kinds)}"
    return f"not found{others} |"


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    rows, folder = aimed(), Path(sys.argv[2]).resolve()
    folder.mkdir(exist_ok=True)
    print("| finding | faults of its row | found after | faults after shrinking |\n|---|---|--:|---|")
    for name in sys.argv[3:] or random.Random(40).sample(sorted(rows), 10):
        print(f"| {name} | {rows[name]} | {search(sys.argv[1], name, rows[name], folder)} |", flush=True)


if __name__ == "__main__":
    main()
