#!/usr/bin/env python3
"""Compares two builds of seedstorm on `cluster`: failing seeds per processor minute, and the cost of a seed of etcd.

    benches/cluster/run.py BASELINE CURRENT [--seeds N] [--etcd-seeds N] [--part PART]... [--only BUG]...

It needs Linux and a C compiler, and etcd for that part. README.md describes the method.
The exit code is 1 if the correct store or etcd fails, or if a command gives no verdict.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
PARTS = ["correct", "bugs", "etcd"]
PORTS = "7000,7001,7002"
OPTIONS = ["--jobs", "1", "--no-shrink", "--no-reports", "--recheck-every", "0", "--json"]
REQUESTS = ["--ports", PORTS, "--put", "PUT /{key} {value}", "--get", "GET /{key}"]
APPEND = ("--append", "POST /{key} {value}")
MEMBERSHIP = ("--remove", "./raft remove {leader} {port}", "--add", "./raft add {leader} {port}")
ETCD_REQUESTS = [
    *("--ports", "12379,22379,32379"),
    *("--put", 'POST /v3/kv/put {"key": "{key}", "value": "{value}"}'),
    *("--get", 'POST /v3/kv/range {"key": "{key}"}'),
]


class Variant(NamedTuple):
    """The words in the store's start lines, and further options of `cluster` for the builds that know them."""

    words: str
    options: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        return ", ".join([self.words or "no word", *self.options[::2]])


CORRECT = [Variant(""), Variant("one-entry forward quiet"), Variant("", APPEND), Variant("", MEMBERSHIP)]
BUGS = {
    "stale-read": Variant("stale-read"),
    "early-read": Variant("early-read"),
    "no-previous-term": Variant("no-previous-term"),
    "longest-log": Variant("longest-log"),
    "forget-vote": Variant("forget-vote"),
    "late-sync": Variant("late-sync"),
    "replay-appends": Variant("replay-appends"),
    "answer-by-index": Variant("answer-by-index"),
    "commit-old-term": Variant("commit-old-term one-entry"),
    "apply-twice": Variant("apply-twice", APPEND),
    "overlapping-changes": Variant("overlapping-changes", MEMBERSHIP),
}


class Run(NamedTuple):
    failures: int
    explained_seeds: list[int]
    seconds: float

    @property
    def failures_per_minute(self) -> float:
        return self.failures * 60 / self.seconds


def cluster(program: str, project: Path, arguments: list[str]) -> Run:
    """Runs the command in a copy of the project, and measures the processor time of all its processes."""
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        copy = shutil.copytree(project, scratch / "project")
        command = [program, "cluster", "Procfile", *arguments, *OPTIONS]
        # With an empty cache, every command pays for its own trial run.
        environment = {**os.environ, "SEEDSTORM_CACHE": str(scratch / "cache")}
        with open(scratch / "stdout", "w") as stdout, open(scratch / "stderr", "w") as stderr:
            child = subprocess.Popen(command, cwd=copy, env=environment, stdout=stdout, stderr=stderr)
        # Unlike os.times, this leaves out the other build, which runs at the same time.
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        output = (scratch / "stdout").read_text()
        if child.returncode not in (0, 1):
            messages = (scratch / "stderr").read_text()
            sys.exit(f"{command} exited with {child.returncode}:\n{messages}{output[:2000]}")
    findings = json.loads(output)["scenarios"][0]["findings"]
    explained = [int(finding["cheapest"]["seed"]) for finding in findings]
    return Run(sum(finding["count"] for finding in findings), explained, usage.ru_utime + usage.ru_stime)


def measure(program: str, project: Path, arguments: list[str], seeds: int) -> Run:
    """Returns the failures of these seeds, and their time without what a command does only once."""

    def single(seed: int) -> Run:
        return cluster(program, project, [*arguments, "--seeds", "1", "--from", str(seed)])

    whole = cluster(program, project, [*arguments, "--seeds", str(seeds)])
    # A command explains one seed of each finding, which costs several seeds. A run of only that seed does the same.
    rest = whole.seconds - sum(single(seed).seconds for seed in whole.explained_seeds)
    # Each of those runs has taken away one trial run, rehearsal and seed, but exactly one of each must go.
    surplus = len(whole.explained_seeds) - 1
    if surplus:
        passing = next((run for run in map(single, range(seeds)) if not run.failures), None)
        if passing is None:
            sys.exit(f"with {program}, all {seeds} seeds fail, in several ways; use more seeds")
        rest += surplus * passing.seconds
    if rest <= 0:
        sys.exit(f"with {program}, {seeds} seeds took no longer than one; use more seeds")
    return whole._replace(seconds=rest * seeds / (seeds - 1))


def known_options(program: str, options: tuple[str, ...]) -> list[str]:
    words = subprocess.check_output([program, "cluster", "--help"], text=True).split()
    return list(options) if all(option in words for option in options[::2]) else []


def run_variant(programs: list[str], project: Path, variant: Variant, seeds: int, is_timed: bool) -> list[Run]:
    lines = [f"node{i}: ./raft {port} {PORTS} {variant.words}\n" for i, port in enumerate(PORTS.split(","))]
    (project / "Procfile").write_text("".join(lines))

    def run(program: str) -> Run:
        arguments = REQUESTS + known_options(program, variant.options)
        if is_timed:
            return measure(program, project, arguments, seeds)
        return cluster(program, project, [*arguments, "--seeds", str(seeds)])

    with ThreadPoolExecutor() as pool:
        return list(pool.map(run, programs))


def ratio(baseline: float, current: float) -> str:
    if baseline == 0:
        return "only current" if current else "neither"
    return f"{current / baseline:.2f}"


def print_row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def print_head(*cells: str) -> None:
    print_row(*cells)
    print(f"|---|{'--:|' * (len(cells) - 1)}")


def check_correct_store(programs: list[str], project: Path, seeds: int) -> None:
    for variant in CORRECT:
        able = [program for program in programs if not variant.options or known_options(program, variant.options)]
        for program, run in zip(able, run_variant(able, project, variant, seeds, is_timed=False)):
            if run.failures:
                sys.exit(f"the correct store ({variant.name}) fails in seed {run.explained_seeds[0]} with {program}")
        result = f"holds in {seeds} seeds with {' and '.join(able)}" if able else "needs options that no build has"
        print(f"The correct store ({variant.name}) {result}.", flush=True)
    print()


def print_sum(name: str, rows: list[list[Run]]) -> None:
    sums = [sum(row[side].failures_per_minute for row in rows) for side in (0, 1)]
    print_row(name, "", f"{sums[0]:.1f}", "", f"{sums[1]:.1f}", ratio(*sums))


def compare_bugs(programs: list[str], project: Path, bugs: list[Variant], seeds: int) -> None:
    print_head("bug", f"baseline: failing of {seeds}", "a minute", f"current: failing of {seeds}", "a minute", "ratio")
    rows = {}
    for bug in bugs:
        rows[bug] = runs = run_variant(programs, project, bug, seeds, is_timed=True)
        cells = [(f"{run.failures} in {run.seconds:.1f} s", f"{run.failures_per_minute:.1f}") for run in runs]
        print_row(bug.name, *cells[0], *cells[1], ratio(*(run.failures_per_minute for run in runs)))
    print_sum("sum with only PUT and GET", [runs for bug, runs in rows.items() if not bug.options])
    print_sum("sum of all", list(rows.values()))
    print()


def compare_etcd(programs: list[str], seeds: int) -> None:
    project = HERE.parent.parent / "examples" / "cluster"
    with ThreadPoolExecutor() as pool:
        runs = list(pool.map(lambda program: measure(program, project, ETCD_REQUESTS, seeds), programs))
    costs = [run.seconds / seeds for run in runs]
    print_head("cost of a seed", "baseline", "current", "ratio")
    print_row("etcd", *(f"{cost:.2f} s" for cost in costs), ratio(*costs))
    for program, run in zip(programs, runs):
        if run.failures:
            sys.exit(f"etcd fails in seed {run.explained_seeds[0]} with {program}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("baseline")
    parser.add_argument("current")
    parser.add_argument("--seeds", type=int, default=42, help="seeds for each variant of the store (default: 42)")
    parser.add_argument("--etcd-seeds", type=int, default=21, help="seeds of etcd (default: 21)")
    parser.add_argument("--part", action="append", choices=PARTS, help="run only this part")
    parser.add_argument("--only", action="append", choices=BUGS, metavar="BUG", help="measure only this bug")
    arguments = parser.parse_args()
    programs = [os.path.abspath(program) for program in (arguments.baseline, arguments.current)]
    parts = arguments.part or PARTS
    if min(arguments.seeds, arguments.etcd_seeds) < 2:
        parser.error("a measurement needs at least 2 seeds")
    if "etcd" in parts and not shutil.which("etcd"):
        parser.error("etcd is missing; install etcd-server, or choose other parts with --part")
    if arguments.only and "bugs" not in parts:
        parser.error("--only needs the part `bugs`")
    with tempfile.TemporaryDirectory() as name:
        project = Path(name)
        subprocess.run(["cc", "-O2", "-o", project / "raft", *sorted(HERE.glob("*.c"))], check=True)
        if "correct" in parts:
            check_correct_store(programs, project, arguments.seeds)
        if "bugs" in parts:
            compare_bugs(programs, project, [BUGS[bug] for bug in arguments.only or BUGS], arguments.seeds)
    if "etcd" in parts:
        compare_etcd(programs, arguments.etcd_seeds)


if __name__ == "__main__":
    main()
