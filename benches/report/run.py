#!/usr/bin/env python3
"""Compares the time of a run with its time with a report, and with the time to reach its last instant.

    benches/report/run.py PROGRAM

Each time is the shortest of three, on the wall clock. It needs Redis, etcd and PostgreSQL. The exit code is 1 if a
report changes a digest.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
RUNS = {
    "Raft, with a violation": "raft/default --seed 95 --bug length-only-check".split(),
    "Raft, 100,000 events": [str(HERE / "raft.json")],
    "Redis, with a violation": "program/redis --seed 0 --bug default-sync".split(),
    "Redis, 100,000 requests": [str(HERE / "requests.json")],
    "etcd": "program/etcd --seed 1".split(),
    "PostgreSQL": "program/postgres --seed 1".split(),
}


def timed(*command: str) -> tuple[str, float]:
    """Returns what a command prints, and the shortest of its times."""
    times = []
    for _ in range(3):
        with tempfile.TemporaryDirectory() as folder:
            began = time.monotonic()
            said = subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True)
            times.append(time.monotonic() - began)
        if said.returncode > 1:
            sys.exit(said.stderr)
    return said.stdout, min(times)


def compare(program: str, name: str, arguments: list[str]) -> None:
    text, plain = timed(program, "run", *arguments, "--json")
    outcome: Any = json.loads(text)["outcome"]
    text, reported = timed(program, "run", *arguments, "--json", "--report", "run.html")
    if json.loads(text)["outcome"]["digest"] != outcome["digest"]:
        sys.exit(f"{name}: the report has changed the digest")
    cells = [name, f"{plain:.2f} s", f"{reported:.2f} s", f"{reported / (3 * plain + 1):.2f}", ""]
    if not name.startswith("Raft"):
        node = "server0" if name == "etcd" else "server"
        _, reached = timed(program, "run", *arguments, "--at", outcome["ended_at"], "--exec", node, "--", "true")
        cells[-1] = f"{reached / plain:.2f}"
    print(f"| {' | '.join(cells)} |", flush=True)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print("| run | alone | with a report | that / (3 runs + 1 s) | last instant / run |\n|---|--:|--:|--:|--:|")
    for name, arguments in RUNS.items():
        compare(os.path.abspath(sys.argv[1]), name, arguments)


if __name__ == "__main__":
    main()
