#!/usr/bin/env python3
"""Measures how soon a gate finds each of the bugs of four small servers, and how far `shrink` reduces them.

    benches/search/run.py PROGRAM [find] [shrink] [correct] [--tries N] [--only BUG]... [--search NAME]...
    benches/search/run.py PROGRAM stories --to DIRECTORY

Times are processor seconds of seedstorm and its programs, on one thread. It needs a C compiler.
`stories` writes what `run` prints about each shrunk failure, and its report, without the name of the bug.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import zlib
from pathlib import Path
from typing import Any, NamedTuple

HERE = Path(__file__).resolve().parent
SERVERS = {"store": 1, "threads": 1, "chain": 2, "cache": 2}
SEARCHES = {"plain": "plain seeds", "anchors": "with anchors", "guided": "with the guided search"}
LIMIT, NOT_FOUND, SHRINK_LIMIT = 40, 200.0, 30


class Bug(NamedTuple):
    name: str
    server: str
    fewest_faults: int


BUGS = [
    Bug("answer-first", "store", 1),
    Bug("in-place", "store", 1),
    Bug("unlink-first", "store", 1),
    Bug("log-first", "store", 1),
    Bug("replay-twice", "store", 1),
    Bug("empty-log", "store", 1),
    Bug("ignored-write", "store", 1),
    Bug("ignored-open", "store", 2),
    Bug("torn-tail", "store", 2),
    Bug("recovery-order", "store", 2),
    Bug("sync-retry", "store", 2),
    Bug("send-first", "chain", 1),
    Bug("number-first", "chain", 1),
    Bug("no-deduplication", "chain", 1),
    Bug("no-resend", "chain", 1),
    Bug("late-lease", "cache", 1),
    Bug("stale-number", "threads", 1),
    Bug("unlocked-compaction", "threads", 1),
]


def write_scenario(server: str, bug: str, is_plain: bool) -> None:
    scenario = json.loads((HERE / "generic.json").read_text())
    scenario["nodes"]["server"] = SERVERS[server]
    scenario["params"].update(command=f"./{server} {{index}} {{each {{address}}}}", env={"BUG": bug})
    if is_plain:
        scenario["faults"]["anchored"] = "0%"
    Path("scenario.json").write_text(json.dumps(scenario))


def timed(program: str, *arguments: str) -> tuple[Any, float]:
    """Returns what a command prints, and its processor time."""
    before = os.times()
    said = subprocess.run([program, *arguments, "--json"], capture_output=True, text=True)
    after = os.times()
    if said.returncode == 2:
        sys.exit(said.stderr + said.stdout)
    seconds = after.children_user + after.children_system - before.children_user - before.children_system
    return json.loads(said.stdout), seconds


def find(program: str, bug: Bug, search: str, attempt: int) -> tuple[str | None, float]:
    """Returns the reproducer of the first failure, and the time until then."""
    write_scenario(bug.server, bug.name, search == "plain")
    options = f"--from {attempt * 1_000_000} --for {LIMIT}s --fail-fast --jobs 1 --recheck-every 0"
    options += "" if search == "guided" else " --no-guided-search"
    results, seconds = timed(program, "gate", "scenario.json", *options.split(), "--no-shrink", "--no-reports")
    findings = results["scenarios"][0]["findings"]
    return (findings[0]["kept"]["reproducer"], seconds) if findings else (None, NOT_FOUND)


def compare_searches(program: str, bugs: list[Bug], searches: list[str], tries: int) -> None:
    print(f"| bug | {' | '.join(SEARCHES[search] for search in searches)} |\n|---|{'--:|' * len(searches)}")
    rows = []
    for bug in bugs:
        times = [[find(program, bug, search, attempt)[1] for attempt in range(tries)] for search in searches]
        rows.append([statistics.geometric_mean(each) for each in times])
        misses = [f" ({each.count(NOT_FOUND)} missed)" if NOT_FOUND in each else "" for each in times]
        cells = [f"{mean:.2f} s{missed}" for mean, missed in zip(rows[-1], misses)]
        print(f"| {bug.name} | {' | '.join(cells)} |", flush=True)
    means = list(map(statistics.geometric_mean, zip(*rows)))
    print(f"| geometric mean | {' | '.join(f'{mean:.2f} s, {mean / means[0]:.2f}' for mean in means)} |\n")


def removals(program: str, reproducer: str, needed: set[str]) -> list[bool]:
    """Removes each fault that the bug does not need from a run, and returns whether the failure has gone."""
    run, hidden = json.loads(Path(reproducer).read_text()), []
    timeline, (whole, _) = run["plan"]["timeline"], timed(program, "replay", reproducer)
    begun = {entry["id"] for entry in whole["outcome"]["plan"]["timeline"]}
    for entry in [entry for entry in timeline if entry["id"] in begun - needed]:
        run["plan"]["timeline"] = [other for other in timeline if other is not entry]
        Path("removed.json").write_text(json.dumps(run))
        result, _ = timed(program, "replay", "removed.json")
        hidden.append(result["outcome"]["violation"] is None)
    return hidden


def shrink_all(program: str, bugs: list[Bug], search: str) -> None:
    print("| bug | faults | after shrinking | fewest | time | removals that hide it |\n|---|--:|--:|--:|--:|--:|")
    fewest, hidden = [], []
    for bug in bugs:
        reproducer, _ = find(program, bug, search, 0)
        if reproducer:
            options = f"--time {SHRINK_LIMIT}s --jobs 1 --out {bug.name}.json --force --no-report"
            result, seconds = timed(program, "shrink", reproducer, *options.split())
            before, after = result["before"]["faults"], result["after"]["faults"]
            own = removals(program, reproducer, {entry["id"] for entry in result["scenario"]["faults"]["timeline"]})
            fewest.append(after <= bug.fewest_faults)
            hidden += own
            cells = [bug.name, before, after, bug.fewest_faults, f"{seconds:.1f} s", f"{sum(own)} of {len(own)}"]
            print(f"| {' | '.join(map(str, cells))} |", flush=True)
    print(f"\n{sum(fewest)} of {len(fewest)} have the fewest faults")
    print(f"{sum(hidden)} of {len(hidden)} removals hide a bug\n")


def write_stories(program: str, bugs: list[Bug], directory: Path) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for bug in bugs:
        reproducer = next(filter(None, (find(program, bug, "guided", attempt)[0] for attempt in range(5))))
        name = f"case-{zlib.crc32(bug.name.encode()):08x}"
        timed(program, "shrink", reproducer, *f"--time {SHRINK_LIMIT}s --out {name}.json --force".split())
        said = subprocess.run([program, "run", f"{name}.json"], capture_output=True, text=True)
        page = Path(f"{name}.report.html").read_text()
        for ending, text in (("txt", said.stdout), ("html", page)):
            (directory / f"{name}.{ending}").write_text(text.replace(bug.name, "hidden"))
        print(name, bug.name, flush=True)


def check_correct(program: str) -> None:
    for server in SERVERS:
        write_scenario(server, "", False)
        for limit in ("--seeds 300", "--for 20s"):
            results, _ = timed(program, "gate", "scenario.json", *limit.split(), "--no-shrink")
            scenario = results["scenarios"][0]
            runs = f"{scenario['runs']} seeds and {scenario.get('guided', {}).get('branches', 0)} branches"
            print(f"{server} without a bug: exit code {results['exit_code']} after {runs}", flush=True)
            if results["exit_code"]:
                sys.exit(json.dumps(scenario["findings"], indent=2))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program", type=lambda path: os.path.abspath(str(path)))
    parser.add_argument("parts", nargs="*", default=["find", "shrink", "correct"])
    parser.add_argument("--tries", type=int, default=3, help="searches for each bug, from different seeds")
    parser.add_argument("--only", action="append", choices=[bug.name for bug in BUGS], metavar="BUG")
    parser.add_argument("--search", action="append", choices=SEARCHES, help="only these; what the last finds is shrunk")
    parser.add_argument("--to", type=lambda path: Path(str(path)).resolve(), default="stories", metavar="DIRECTORY")
    args = parser.parse_args()
    bugs = [bug for bug in BUGS if not args.only or bug.name in args.only]
    searches = args.search or list(SEARCHES)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        for server in SERVERS:
            subprocess.run(["cc", "-O", "-static", "-pthread", "-o", server, str(HERE / f"{server}.c")], check=True)
        if "find" in args.parts:
            compare_searches(args.program, bugs, searches, args.tries)
        if "shrink" in args.parts:
            shrink_all(args.program, bugs, searches[-1])
        if "stories" in args.parts:
            write_stories(args.program, bugs, args.to)
        if "correct" in args.parts:
            check_correct(args.program)


if __name__ == "__main__":
    main()
