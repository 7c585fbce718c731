#!/usr/bin/env python3
"""Compares builds of seedstorm on the gate over all built-in protocols: processor time, memory, and results.

    benches/gate.py BEFORE AFTER... [SEEDS]

All run at once on one core, since the cores of a shared machine differ. Then each injected bug runs in its protocol's
default scenario, and each scenario once for its digest. The exit code is 1 if any result differs, down to how often
each property was evaluated. It needs Linux and GNU time.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

SCENARIOS = Path(__file__).resolve().parent.parent / "scenarios"
NOT_BUILT_IN = {"explore", "maelstrom", "program", "sweeps"}


class Gate(NamedTuple):
    seconds: float
    mebibytes: int
    results: Any


def gate(program: str, arguments: list[str]) -> Gate:
    with tempfile.TemporaryDirectory() as folder:
        # A child of Python would inherit its peak of memory.
        command = ["time", "--format=%U %S %M", program, "gate", *arguments, "--jobs", "1", "--json"]
        said = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    user, system, kibibytes = said.stderr.split()[-3:]
    text = said.stdout.replace(program, "seedstorm")  # Commands for replays name the program.
    return Gate(float(user) + float(system), int(kibibytes) >> 10, text and json.loads(text)["scenarios"])


def digests(program: str, files: list[Path]) -> list[str]:
    with tempfile.TemporaryDirectory() as folder:
        runs = (subprocess.run([program, "run", file, "--seed=1"], cwd=folder, capture_output=True) for file in files)
        return [re.findall(r"\b[0-9a-f]{32}\b", run.stdout.decode())[0] for run in runs]


def gates(programs: list[str], *arguments: str) -> list[Gate]:
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda program: gate(program, list(arguments)), programs))


def bugs(program: str, protocol: str) -> list[str]:
    listed = json.loads(subprocess.check_output([program, "list", "--json"]))["protocols"]
    return [bug["name"] for known in listed if known["name"] == protocol for bug in known["bugs"]]


def times(seconds: list[float]) -> str:
    return " ".join(f"{own:7.1f} s {own / seconds[0]:5.2f}x" for own in seconds)


def differ(runs: list[Gate]) -> bool:
    return any(run.results != runs[0].results for run in runs)


def main() -> None:
    seeds = sys.argv.pop() if sys.argv[-1].isdigit() else "200"
    programs = [os.path.abspath(program) for program in sys.argv[1:]]
    if len(programs) < 2:
        sys.exit(__doc__)
    os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    folders = sorted(folder for folder in SCENARIOS.iterdir() if folder.is_dir() and folder.name not in NOT_BUILT_IN)
    differing, totals, tried = [], [0.0] * len(programs), 0
    for folder in folders:
        runs = gates(programs, str(folder), "--seeds", seeds)
        if not all(run.results for run in runs):
            sys.exit(f"the gate over {folder} gave no results")
        totals = [total + run.seconds for total, run in zip(totals, runs)]
        memory = " ".join(f"{run.mebibytes:5} MiB" for run in runs)
        print(f"{folder.name:15} {times([run.seconds for run in runs])} {memory}", flush=True)
        if differ(runs):
            differing.append(folder.name)
    print(f"{'all':15} {times(totals)}", flush=True)
    for folder in folders:
        for bug in bugs(programs[0], folder.name):
            options = ["--bug", bug, "--seeds", "10", "--no-shrink", "--no-reports", "--recheck-every", "0"]
            runs = gates(programs, str(folder / "default.json"), *options)
            tried += bool(runs[0].results)  # Some bugs are refused without their settings.
            if differ(runs):
                differing.append(f"{folder.name} with {bug}")
    files = [file for folder in folders for file in sorted(folder.glob("*.json"))]
    by_file = zip(*(digests(program, files) for program in programs))
    differing += [f"digest of {file}" for file, found in zip(files, by_file) if len(set(found)) > 1]
    if differing:
        sys.exit(f"results differ: {', '.join(differing)}")
    print(f"results are equal, also with {tried} injected bugs, and so are {len(files)} digests")


if __name__ == "__main__":
    main()
