#!/usr/bin/env python3
"""Measures whether stored regression tests still fail after harmless changes, and pass after the fix."""
import argparse
import json
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

APP = Path(__file__).parent / "app"
PYTHON = "/usr/bin/python3 -S"
CHANGES = ["LATER_START", "ADDED_TEST", "ADDED_QUERY"]


@dataclass(frozen=True)
class Entry:
    services: list[str]
    # The argument of check.py, or a class in suite.py.
    test: str
    # The random faults of `gate`, or the level of `seedstorm test`.
    faults: dict[str, object] | str


RESTARTS = {"every": "200ms", "down": ["0ms", "20ms"]}
OUTAGES = {"every": "200ms", "lasts": ["100ms", "250ms"]}
ENTRIES = {
    "forgotten-write": Entry(["store"], "session", {"kill": RESTARTS}),
    "torn-file": Entry(["store"], "limit", {"kill": RESTARTS}),
    "half-transfer": Entry(["store"], "transfer", {"kill": RESTARTS}),
    "missing-fsync": Entry(["store"], "order", {"crash": RESTARTS}),
    "repeated-charge": Entry(["store", "api"], "payment", {"partition": OUTAGES}),
    "late-write": Entry(["store", "api"], "lease", {"pause": OUTAGES}),
    "reused-ticket": Entry(["tickets"], "ticket", {"kill": RESTARTS}),
    "swallowed-error": Entry(["store", "api"], "Notes", "calls"),
    "leaked-slot": Entry(["store", "api"], "Uploads", "calls"),
    "flaky-test": Entry(["store"], "Background", "timing"),
}


def set_version(project: Path, change: str) -> None:
    (project / "version.py").write_text("".join(f"{name} = {name == change}\n" for name in [*CHANGES, "FIXED"]))


def store(seedstorm: str, project: Path, entry: Entry, jobs: str) -> None:
    """Creates the project, finds its bug, and copies the shrunk scenario to `regressions`."""
    shutil.copytree(APP, project, dirs_exist_ok=True)
    services = {name: {"command": f"{PYTHON} services.py {name}"} for name in entry.services}
    compose: dict[str, object] = {"services": services}
    if isinstance(entry.faults, str):
        services["test"] = {"command": f"/usr/bin/python3 -m unittest suite.{entry.test}"}
        search = ["test", "--faults", entry.faults, "--seeds", "1" if entry.faults == "calls" else "200"]
    else:
        services["test"] = {"command": f"{PYTHON} check.py {entry.test}"}
        compose["x-seedstorm"] = {"faults": entry.faults}
        search = ["gate", "compose.yaml", "--seeds", "200", "--no-shrink"]
    (project / "compose.yaml").write_text(json.dumps(compose, indent=2))

    def run(codes: list[int], *arguments: str) -> None:
        result = subprocess.run([seedstorm, *arguments, "--jobs", jobs], cwd=project, capture_output=True, text=True)
        if result.returncode not in codes:
            sys.exit(f"{project.name}: {arguments[0]} exited with {result.returncode}\n{result.stdout}{result.stderr}")

    run([1], *search, "--fail-fast", "--no-reports", "--recheck-every", "0")
    if not any(project.glob("failures/*.shrunk.json")):
        run([0, 6], "shrink", str(min(project.glob("failures/*.reproducer.json"))), "--budget", "30", "--no-report")
    (project / "regressions").mkdir()
    shutil.copy(min(project.glob("failures/*.shrunk.json")), project / "regressions")


def check(seedstorm: str, project: Path, change: str, jobs: str) -> tuple[str, int]:
    """Returns the state of the regression test after a change, and the number of its runs."""
    set_version(project, change)
    command = [seedstorm, "gate", "--corpus", "regressions", "--json", "--jobs", jobs]
    [case] = json.loads(subprocess.run(command, cwd=project, capture_output=True).stdout)["corpus"]
    if why := case["now"].get("reason") or case["now"].get("error"):
        print(f"{project.name}, {change}: {why}", file=sys.stderr)
    return case["now"]["state"], case.get("search", {}).get("runs", 0)


def program(name: str) -> str:
    if path := shutil.which(name):
        return str(Path(path).absolute())
    raise argparse.ArgumentTypeError(f"{name} is not an executable file")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"default: all of {', '.join(ENTRIES)}")
    parser.add_argument("--seedstorm", type=program, default="target/release/seedstorm")
    parser.add_argument("--stored-by", type=program, help="another version of seedstorm, which writes the files")
    parser.add_argument("--keep", type=Path, help="keep the projects in this directory, and reuse their files")
    parser.add_argument("--jobs", default="1")
    args = parser.parse_args()
    if unknown := set(args.names) - set(ENTRIES):
        parser.error(f"unknown entries: {', '.join(sorted(unknown))}")

    changed: list[str] = []
    fixed: list[str] = []
    print("| entry | later start | added test | added query | fixed |\n|---|---|---|---|---|")
    with tempfile.TemporaryDirectory() as temporary:
        for name in args.names or ENTRIES:
            project = Path(args.keep or temporary).absolute() / name
            if not (project / "regressions").exists():
                store(args.stored_by or args.seedstorm, project, ENTRIES[name], args.jobs)
            results = [check(args.seedstorm, project, change, args.jobs) for change in [*CHANGES, "FIXED"]]
            changed += [state for state, _ in results[:-1]]
            fixed.append(results[-1][0])
            print(f"| {name} | {' | '.join(f'{state} ({runs})' for state, runs in results)} |", flush=True)

    failing, stale = changed.count("broken"), changed.count("stale")
    passing = fixed.count("not_reproduced") + fixed.count("stale")
    print(f"\nAfter a harmless change, {failing} of {len(changed)} fail and {stale} are stale.")
    print(f"After the fix, {passing} of {len(fixed)} pass, of which {fixed.count('stale')} are stale.")
    return int(failing * 10 < len(changed) * 9 or failing + stale < len(changed) or passing < len(fixed))


if __name__ == "__main__":
    sys.exit(main())
