#!/usr/bin/env python3
"""install_systems.py PROGRAM [NAME...]: runs the `install` command of ready scenarios that install in /opt/seedstorm.

Without names, it does so for all of them. It warns if a package manager is missing; the tests that require the
system then report it.
"""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

SCENARIOS = Path(__file__).resolve().parents[1] / "scenarios/program"
TOOLS = ["apt-get", "go", "micromamba", "npm"]


def main(program: str, *names: str) -> int:
    status = 0
    variables = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    variables["PATH"] = f"{Path(program).resolve().parent}:{variables['PATH']}"
    for scenario in sorted(SCENARIOS.glob("*.json")):
        stated = json.loads(scenario.read_text())["params"].get("install", "")
        command = stated if isinstance(stated, str) else " ".join(stated)
        if "/opt/seedstorm" not in command or (names and scenario.stem not in names):
            continue
        clients = "".join(path.read_text() for path in SCENARIOS.glob(f"clients/{scenario.stem}.go"))
        stamp = Path("/opt/seedstorm", scenario.stem, "installed-by")
        if stamp.exists() and stamp.read_text() == command + clients:
            continue
        missing = [tool for tool in TOOLS if tool in command.split() and not shutil.which(tool)]
        if missing or os.geteuid() != 0:
            print(f"warning: installing {scenario.stem} needs {' and '.join(missing) or 'root'}", file=sys.stderr)
        elif subprocess.run(command, shell=True, env=variables, stdout=subprocess.DEVNULL, check=False).returncode:
            print(f"error: the `install` command of {scenario.name} has failed", file=sys.stderr)
            status = 1
        else:
            stamp.write_text(command + clients)
    return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
