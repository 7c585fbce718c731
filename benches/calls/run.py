#!/usr/bin/python3
"""Measures how soon `seedstorm test` finds the defects of `app`, and prints ratios to baselines of the same run.

    benches/calls/run.py SEEDSTORM [PART...]
    benches/calls/run.py SEEDSTORM against OTHER_SEEDSTORM [PROJECT...]

The parts are `order`, `cores` and `growth`. `against` compares two builds, by default on `app`.
It needs Debian's postgresql, redis-server, python3-psycopg2 and python3-redis.
"""
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

APP = Path(__file__).resolve().parent / "app"
SEEDSTORM = str(Path(sys.argv[1]).resolve())
RECORDED, FOUND, COMPLETE = "to break in", "^found", "the search is complete"
# Version 0.6 announces warnings in the same way.
VIOLATIONS = "false_success|lost_work|no_recovery|double_write|request_race|lost_update|stuck_retry"
CONFIRMED = rf"^found: ({VIOLATIONS}) in \S+ \S+"


def tree(root: int) -> dict[int, int]:
    """A process and its descendants, with the clock ticks that they and their ended children have used."""
    known = {}
    for file in Path("/proc").glob("[0-9]*/stat"):
        try:
            fields = file.read_text().rpartition(")")[2].split()
            known[int(file.parent.name)] = int(fields[1]), sum(map(int, fields[11:15]))
        except OSError:
            continue
    members = [root]
    for member in members:
        members += [pid for pid, (parent, _) in known.items() if parent == member]
    return {pid: known[pid][1] for pid in members if pid in known}


def processor_seconds(root: int) -> float:
    return sum(tree(root).values()) / os.sysconf("SC_CLK_TCK")


def memory(root: int) -> int:
    """The proportional set size in KiB."""
    total = 0
    for pid in tree(root):
        try:
            total += sum(map(int, re.findall(r"^Pss: +(\d+)", Path(f"/proc/{pid}/smaps_rollup").read_text(), re.M)))
        except OSError:
            continue
    return total


@dataclass
class Command:
    # Each line of the output, with the processor seconds and the real seconds until then.
    lines: list[tuple[str, float, float]] = field(default_factory=list)
    peak: int = 0
    runs: int = 0
    violations: list[str] = field(default_factory=list)

    def until(self, pattern: str) -> tuple[float, float]:
        return next((used, real) for line, used, real in self.lines if re.search(pattern, line))


@dataclass(frozen=True)
class Target:
    program: str = SEEDSTORM
    project: Path = APP


def test(cache: str, arguments: str, last: str, target: Target = Target(), **variables: str) -> Command:
    """Runs `seedstorm test`, and ends it at the first line that matches `last`."""
    command, began = Command(), time.monotonic()
    with tempfile.TemporaryDirectory() as out:
        words = [target.program, "test", "--out", out, "--results", f"{out}/results.json", *arguments.split()]
        process = subprocess.Popen(words, cwd=target.project, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                   env={**os.environ, **variables, "SEEDSTORM_CACHE": cache}, text=True)
        for line in process.stdout or []:
            command.lines.append((line, processor_seconds(process.pid), time.monotonic() - began))
            if last and line.startswith("progress"):
                command.peak = max(command.peak, memory(process.pid))
            if last and re.search(last, line):
                process.terminate()
                last = ""
        process.wait()
        calls = json.loads(Path(out, "results.json").read_text())["scenarios"][0].get("calls", {})
    command.runs = sum(it["end"] != "not_tried" for point in calls.get("points", []) for it in point["attempts"])
    command.violations = [f"{it['rule']} {it['route']}" for it in calls.get("findings", [])]
    return command


def fresh(arguments: str, last: str, target: Target = Target(), **variables: str) -> Command:
    with tempfile.TemporaryDirectory() as cache:
        return test(cache, arguments, last, target, **variables)


def wait_for(port: int) -> None:
    for _ in range(300):
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                time.sleep(1)
                return
        time.sleep(0.1)
    sys.exit(f"nothing listens on port {port}")


def native_suite() -> float:
    """The processor seconds of all programs while the suite runs without seedstorm."""
    with ExitStack() as stack:
        probes = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(3)]
        db, redis, api = (probe.getsockname()[1] for probe in probes)
    with ExitStack() as stack:
        data = stack.enter_context(tempfile.TemporaryDirectory())
        os.chmod(data, 0o777)
        variables = {**os.environ, "HOST": "127.0.0.1", "PGPORT": str(db), "REDIS_PORT": str(redis),
                     "API_PORT": str(api), "PGDATA": f"{data}/cluster", "PYTHONDONTWRITEBYTECODE": "1"}
        for words, port, user in [
            (["sh", "-c", (APP / "postgres.sh").read_text()], db, None if os.getuid() else "postgres"),
            (["redis-server", "--bind", "127.0.0.1", "--port", str(redis), "--save", ""], redis, None),
            (["/usr/bin/python3", f"{APP}/api.py"], api, None),
            (["/usr/bin/python3", f"{APP}/worker.py"], api, None),
        ]:
            process = subprocess.Popen(words, cwd=data, env=variables, user=user, stdout=subprocess.DEVNULL,
                                       stderr=subprocess.DEVNULL)
            stack.enter_context(process)
            stack.callback(process.terminate)
            wait_for(port)
        before = processor_seconds(os.getpid())
        subprocess.run(["/usr/bin/python3", "-m", "unittest", "suite"], cwd=APP, env=variables, check=True,
                       capture_output=True)
        used = processor_seconds(os.getpid()) - before
    return used


def order(first: Command, cache: str) -> None:
    native, seed = native_suite(), fresh("--jobs 1 --faults none --seeds 1", "").lines[-1][1]
    print(f"the native suite takes {native:.2f} s, and one seed without faults {seed:.1f} s")
    for name, pattern in (("the first violation", FOUND), (f"all but the last pass, {first.runs} runs", COMPLETE)):
        used = first.until(pattern)[0]
        print(f"{name}: {used:.0f} s, {used / seed:.1f} times one seed, {used / native:.0f} times the native suite")
    print("findings:", ", ".join(first.violations))
    planted = test(cache, "--jobs 1 --seeds 4", "^found.* PUT /reviews", PLANTED="reviews")
    print(f"the next command finds a planted defect within {planted.runs + 1} runs")


def cores(first: Command) -> None:
    two = fresh("--jobs 2 --seeds 4", COMPLETE)
    print(f"two cores are {first.until(COMPLETE)[1] / two.until(COMPLETE)[1]:.2f} times as fast as one")


def growth(first: Command) -> None:
    def branch(command: Command) -> float:
        return (command.until(COMPLETE)[0] - command.until(RECORDED)[0]) / command.runs

    large = fresh("--jobs 1 --seeds 4", COMPLETE, ROUNDS="10")
    ratios = f"{large.peak / first.peak:.2f} times the memory, and {branch(large) / branch(first):.2f} times the time"
    print(f"ten times the tests take {ratios} for a run after the recording")


def against(other: str, project: Path) -> None:
    used = []
    for program in (SEEDSTORM, str(Path(other).resolve())):
        command = fresh("--jobs 1 --seeds 4 --for 30min --fail-fast", CONFIRMED, Target(program, project))
        used.append(command.until(CONFIRMED)[0])
        found = next(match[0] for line, *_ in command.lines if (match := re.search(CONFIRMED, line)))
        print(f"{project.name}: after {used[-1]:.0f} s, {program} has {found.rstrip(':')}", flush=True)
    print(f"{project.name}: the first violation is confirmed {used[1] / used[0]:.1f} times sooner", flush=True)


def main() -> None:
    if sys.argv[2:3] == ["against"]:
        for project in sys.argv[4:] or [str(APP)]:
            against(sys.argv[3], Path(project))
        return
    parts = sys.argv[2:] or ["order", "cores", "growth"]
    with tempfile.TemporaryDirectory() as cache:
        first = test(cache, "--jobs 1 --seeds 4", COMPLETE)
        if "order" in parts:
            order(first, cache)
    if "cores" in parts:
        cores(first)
    if "growth" in parts:
        growth(first)


main()
