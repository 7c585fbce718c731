#!/usr/bin/env python3
"""Measures whether the memory of a sweep grows with the number of requests.

    benches/sweep.py PROGRAM [REQUESTS]...

A client sends the requests to a small server, which calls another service for each of them. One in twenty of those
calls gets an error. Prints the peak resident memory of seedstorm's own process, and its ratio to that of the first
load.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SERVER = Path(__file__).resolve().parent.parent / "tests/cli/compose/sweeps/server.py"


def peak_kib(program: str, requests: int, project: Path) -> int:
    server = {"command": "/usr/bin/python3 server.py"}
    load = {"command": f"/usr/bin/python3 server.py {requests} 0 /pay"}
    shutil.copy(SERVER, project)
    (project / "compose.yaml").write_text(json.dumps({"services": {"api": server, "payments": server, "test": load}}))
    options = "sweep compose.yaml --vary payments.errors=5% --seeds 1 --jobs 1 --metric latency.p99 --out out"
    sweep, peak = subprocess.Popen([program, *options.split()], cwd=project, stdout=subprocess.DEVNULL), 0
    while sweep.poll() is None:
        found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{sweep.pid}/status").read_text())
        peak = int(found[1]) if found else peak
        time.sleep(0.02)
    counted = json.loads((project / "out/cells.json").read_text())["cells"][0]["figures"]["requests"]["value"]
    if counted != requests:
        sys.exit(f"the sweep has counted {counted} requests instead of {requests}")
    return peak


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    peaks = []
    for requests in map(int, sys.argv[2:] or ["10000", "100000"]):
        with tempfile.TemporaryDirectory() as project:
            peaks.append(peak_kib(os.path.abspath(sys.argv[1]), requests, Path(project)))
        print(f"{requests:>9,} requests: {peaks[-1] / 1024:6.1f} MiB, ratio {peaks[-1] / peaks[0]:.2f}", flush=True)


if __name__ == "__main__":
    main()
