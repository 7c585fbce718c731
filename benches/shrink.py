#!/usr/bin/env python3
"""Measures how many operations `shrink` leaves of the failures of real systems, with a budget of a few runs.

    benches/shrink.py PROGRAM [SYSTEM]... [--budget RUNS] [--reproducers DIRECTORY] [--find-only]

The failures are those of the first failing seeds of an included scenario with an unsafe setting. The system must be
installed. Exits with 1 if the median share of operations is above the target of a system.
"""

import argparse
import json
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, NamedTuple

SCENARIOS = Path(__file__).resolve().parent.parent / "scenarios/program"
MOST_SEEDS = 50


class System(NamedTuple):
    bug: str
    failures: int
    target: float
    # These sections replace those of the included scenario.
    sections: dict[str, Any]


SENTINEL = {
    "run_for": "32s",
    "boot": {"lasts": "12s", "seeds": 50},
    "faults": {
        "anchored": "0%",
        "partition": {"every": "6s", "lasts": ["1s", "5s"], "who": {"group": "server"}},
        "crash": {"every": "12s", "down": ["0s", "3s"], "who": {"group": "server"}},
    },
}
SYSTEMS = {
    "sentinel": System("no-wait", 4, 0.15, SENTINEL),
    "kafka": System("acks-1", 1, 0.25, {}),
    "cassandra": System("consistency-one", 1, 0.25, {}),
}


def call(program: Path, directory: Path, arguments: str, codes: set[int]) -> Any:
    """Returns the JSON document that a command prints."""
    said = subprocess.run([program, *arguments.split(), "--json"], cwd=directory, capture_output=True, text=True)
    if said.returncode not in codes:
        sys.exit(f"`{arguments}` exited with {said.returncode}\n{said.stderr}{said.stdout}")
    return json.loads(said.stdout)


def seed_of(reproducer: Path) -> int:
    return int(json.loads(reproducer.read_text())["seed"])


def find(program: Path, directory: Path, name: str) -> list[int]:
    """Returns the first seeds that violate safety. Their reproducers are NAME-SEED.reproducer.json."""
    system, scenario = SYSTEMS[name], f"program/{name}"
    if system.sections:
        scenario = f"{name}.json"
        (directory / scenario).write_text(json.dumps(json.loads((SCENARIOS / scenario).read_text()) | system.sections))
    seeds = sorted(seed_of(file) for file in directory.glob(f"{name}-*.reproducer.json"))
    first = max(seeds, default=-1) + 1
    while len(seeds) < system.failures:
        options = f"--from {first} --seeds {MOST_SEEDS} --fail-fast --jobs 1 --recheck-every 0 --no-shrink --no-reports"
        results = call(program, directory, f"gate {scenario} --bug {system.bug} {options}", {1, 3})
        file = directory / results["scenarios"][0]["findings"][0]["kept"]["reproducer"]
        seed = seed_of(file)
        first = seed + 1
        if results["exit_code"] == 1:
            file.rename(directory / f"{name}-{seed}.reproducer.json")
            seeds.append(seed)
    return seeds[: system.failures]


def shrink(program: Path, directory: Path, failure: str, budget: int) -> float:
    """Prints a row of the table, and returns the share of operations that is left."""
    began, options = time.monotonic(), f"--budget {budget} --jobs 1 --force --no-report"
    result = call(program, directory, f"shrink {failure}.reproducer.json {options}", {0, 6})
    sizes = [f"{result['before'][part]} to {result['after'][part]}" for part in ("faults", "operations")]
    print(f"| {failure} | {' | '.join(sizes)} | {result['runs']} | {time.monotonic() - began:.0f} s |", flush=True)
    return float(result["after"]["operations"] / result["before"]["operations"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program", type=Path)
    parser.add_argument("systems", nargs="*", metavar="SYSTEM", help=f"{', '.join(SYSTEMS)}; all by default")
    parser.add_argument("--budget", type=int, default=30, metavar="RUNS")
    parser.add_argument("--reproducers", type=Path, metavar="DIRECTORY", help="keep reproducers here, and reuse them")
    parser.add_argument("--find-only", action="store_true", help="do not shrink")
    args = parser.parse_args()
    if unknown := set(args.systems) - set(SYSTEMS):
        parser.error(f"unknown system {min(unknown)}; choose from {', '.join(SYSTEMS)}")
    program, has_missed = args.program.resolve(), False
    with tempfile.TemporaryDirectory() as temporary:
        directory = args.reproducers or Path(temporary)
        directory.mkdir(parents=True, exist_ok=True)
        for name in args.systems or SYSTEMS:
            seeds = find(program, directory, name)
            if args.find_only:
                continue
            print("| failure | faults | operations | runs | time |\n|---|--:|--:|--:|--:|")
            median = statistics.median(shrink(program, directory, f"{name}-{seed}", args.budget) for seed in seeds)
            print(f"\n{name}: {median:.0%} of the operations are left; the target is {SYSTEMS[name].target:.0%}\n")
            has_missed |= median > SYSTEMS[name].target
    sys.exit(has_missed)


if __name__ == "__main__":
    main()
