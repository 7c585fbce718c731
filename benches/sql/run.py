#!/usr/bin/env python3
"""Measures the commits per processor second of `cluster --sql`, and of the same load without the simulation.

    benches/sql/run.py SEEDSTORM [--seeds N] [--beside SCENARIO]

It needs Linux and Debian's PostgreSQL. README.md describes the method.
"""

import argparse
import glob
import json
import os
import re
import resource
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
EXAMPLE = HERE.parent.parent / "examples" / "databases"
OPTIONS = ["--jobs", "1", "--no-shrink", "--no-reports", "--recheck-every", "0", "--json"]
# The settings of a dense seed.
DENSE = ["--set", "params.fault_level=none", "--set", "workload.ops=960", "--set", "run_for=1s"]


def processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def commits_per_second(run: Callable[[int], int], seeds: int) -> float:
    """Leaves out what a command does only once, such as its boot. `run` returns the commits of some seeds."""
    start = processor_seconds()
    few = run(1)
    middle = processor_seconds()
    many = run(1 + seeds)
    return (many - few) / (processor_seconds() - middle - (middle - start))


def simulated(command: list[str], directory: Path) -> Callable[[int], int]:
    def run(seeds: int) -> int:
        with tempfile.TemporaryDirectory() as cache:
            environment = {**os.environ, "SEEDSTORM_CACHE": cache}
            arguments = [*command, "--seeds", str(seeds), *OPTIONS]
            output = subprocess.check_output(arguments, cwd=directory, env=environment, stderr=subprocess.DEVNULL)
        counts = json.loads(output)["scenarios"][0]["by_operation"]
        return sum(count["ok"] for name, count in counts.items() if name != "final txn")

    return run


def native(seeds: int) -> int:
    programs = Path(max(glob.glob("/usr/lib/postgresql/*/bin")))
    with tempfile.TemporaryDirectory() as name:
        # PostgreSQL refuses to run as root.
        user = "nobody" if os.getuid() == 0 else None
        os.chmod(name, 0o777)
        options: dict[str, Any] = {"cwd": name, "user": user, "stderr": subprocess.DEVNULL, "text": True}
        subprocess.check_output([programs / "initdb", "-U", "postgres", "--no-sync", "data"], **options)
        settings = ["-k", name, "-c", "listen_addresses=", "-c", "fsync=off", "-c", "deadlock_timeout=10ms"]
        server = subprocess.Popen([programs / "postgres", "-D", "data", *settings], **options)
        login = ["-h", name, "-U", "postgres"]
        try:
            while subprocess.run([programs / "pg_isready", "-q", *login], check=False).returncode:
                time.sleep(0.2)
            table = "CREATE TABLE lists (k bigint PRIMARY KEY, v text)"
            subprocess.check_output([programs / "psql", *login, "-c", table], **options)
            load = ["-n", "-f", shutil.copy(HERE / "load.sql", name), "-D", "n=0", "-c", "12", "-t", str(80 * seeds)]
            output = subprocess.check_output([programs / "pgbench", *login, *load, "postgres"], **options)
        finally:
            server.terminate()
            server.wait()
    return int(re.findall(r"actually processed: (\d+)", output)[0])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seedstorm", type=os.path.abspath)
    parser.add_argument("--seeds", type=int, default=10, help="seeds of 960 transactions (default: 10)")
    parser.add_argument("--beside", type=Path, metavar="SCENARIO", help="a scenario with an operation `txn`")
    arguments = parser.parse_args()
    cluster = [arguments.seedstorm, "cluster", "--ports", "5432", "--sql", "postgres", *DENSE]
    runs = {"cluster --sql": simulated(cluster, EXAMPLE), "without the simulation": native}
    if arguments.beside:
        gate = [arguments.seedstorm, "gate", arguments.beside.name]
        runs[arguments.beside.name] = simulated(gate, arguments.beside.parent)
    rates = {name: commits_per_second(run, arguments.seeds) for name, run in runs.items()}
    print("| load | commits per processor second | ratio of `cluster --sql` to it |\n|---|--:|--:|")
    for name, rate in rates.items():
        print(f"| {name} | {rate:,.0f} | {rates['cluster --sql'] / rate:.2f} |")


if __name__ == "__main__":
    main()
