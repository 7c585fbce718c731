#!/usr/bin/python3
"""Prints the guide's table of what power failures leave, and compares the simulation with real file systems.

    compare.py SEEDSTORM          takes the real outcomes from the guide, and checks that its table is current
    compare.py SEEDSTORM --real   measures them, as root, on loop devices; needs xfsprogs and btrfs-progs

Exits with 1 if the simulation never gives an outcome that a real file system gives.
"""
import ctypes
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
from cases import CASES, on  # noqa: E402

HERE = Path(__file__).resolve().parent
PAGE = HERE / "../../docs/src/explanation/disk-and-network.md"
REAL = {"ext4": "ext4", "xfs": "xfs", "posix": "btrfs"}
FAILURES, TRIALS = 60, 3
CLONE_NEWNS = 0x20000


def simulate(seedstorm: str, model: str, case: str) -> set[str]:
    period = CASES[case].waits + 1
    timeline = [{"id": f"at-{n}", "at": f"{n * period}s", "lasts": "0s", "who": 1, "kind": {"power": {}}}
                for n in range(1, FAILURES + 1)]
    scenario = {
        "seedstorm": 1, "protocol": "program", "nodes": {"client": 1, "server": 1}, "disk": {"model": model},
        "params": {"command": f"/usr/bin/python3 -SI /root/cases.py {case}", "port": 1,
                   "files": {"/root/cases.py": (HERE / "cases.py").read_text()}},
        "workload": {"ops": 0}, "run_for": f"{FAILURES * period + 1}s", "settle": "0s",
        "faults": {"timeline": timeline},
    }
    with tempfile.TemporaryDirectory() as directory:
        run = subprocess.run([seedstorm, "run", "-", "--logs"], input=json.dumps(scenario), cwd=directory,
                             text=True, capture_output=True)
    outcomes = re.findall(r"outcome: (.*)", run.stderr)
    if len(outcomes) != FAILURES:
        sys.exit(f"{case} on {model}: {len(outcomes)} of {FAILURES} outcomes\n{run.stdout}{run.stderr[-2000:]}")
    return set(outcomes)


def shell(command: str) -> None:
    subprocess.run(command, shell=True, check=True, stdout=subprocess.DEVNULL)


def measure(file_system: str, case: str) -> str:
    """A copy of the image of a mounted file system stands for the disk after a power failure."""
    libc = ctypes.CDLL(None)
    if libc.unshare(CLONE_NEWNS) != 0:
        sys.exit("--real needs root")
    waits = CASES[case].waits
    if case == "idle":
        waits += int(Path("/proc/sys/vm/dirty_expire_centisecs").read_text()) // 100
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        shell(f"mount --make-rprivate /; truncate -s 320M image; mkfs.{file_system} -q image")
        shell("mkdir mounted; mount -o loop image mounted")
        os.chdir("mounted")
        steps = CASES[case].steps()
        next(steps)
        on(".", libc.syncfs)
        next(steps)
        time.sleep(waits)
        os.chdir(directory)
        shell("cp --sparse=always image copy")
        del steps
        shell("umount mounted; mount -o loop copy mounted")
        os.chdir("mounted")
        outcome = CASES[case].outcome()
        os.chdir("/")
        shell(f"umount {directory}/mounted")
    return outcome


def measure_all() -> dict[tuple[str, str], set[str]]:
    cells = [(model, case) for case in reversed(CASES) for model in REAL]
    with ProcessPoolExecutor(len(REAL) * TRIALS + 1, max_tasks_per_child=1) as pool:
        trials = {cell: [pool.submit(measure, REAL[cell[0]], cell[1]) for _ in range(TRIALS)] for cell in cells}
        return {cell: {trial.result() for trial in all} for cell, all in trials.items()}


def recorded() -> dict[tuple[str, str], set[str]]:
    rows = {row[1].strip(): row[2:] for row in (line.split("|") for line in PAGE.read_text().splitlines()) if row[1:]}
    return {(model, name): set(re.findall(r"\*\*(.*?)\*\*", cell))
            for name, case in CASES.items() for model, cell in zip(REAL, rows[case.text])}


def main(seedstorm: str, measures: bool) -> int:
    real = measure_all() if measures else recorded()
    lines, problems = ["| before the power fails | `ext4` | `xfs` | `posix` |", "|---|---|---|---|"], []
    for name, case in CASES.items():
        cells = []
        for model in REAL:
            simulated, seen = simulate(seedstorm, model, name), real[model, name]
            problems += [f"{name} on {model}: the simulation never gives {it!r}" for it in seen - simulated]
            cells.append(", ".join(f"**{it}**" if it in seen else it for it in sorted(simulated)))
        lines.append(f"| {case.text} | {' | '.join(cells)} |")
    print(table := "\n".join(lines))
    if not measures and table not in PAGE.read_text():
        problems.append(f"{PAGE.name} has another table")
    sys.stderr.writelines(f"{problem}\n" for problem in problems)
    return 1 if problems else 0


if __name__ == "__main__":
    if not sys.argv[1:] or sys.argv[2:] not in ([], ["--real"]):
        sys.exit(__doc__)
    sys.exit(main(os.path.abspath(sys.argv[1]), "--real" in sys.argv))
