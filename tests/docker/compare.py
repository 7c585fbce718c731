#!/usr/bin/python3
"""Runs the service `test` of each project in `cases` under Docker and under seedstorm, and compares the exit codes.

    compare.py SEEDSTORM ARCHIVE [CASE...]

A project whose name ends with `-fails` makes a common mistake. All others must exit with 0.
"""
import re
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from harness import HERE, SEEDSTORM, TOOLS, WORK, attempt, passes, project, run

EXIT = re.compile(r"the\s+test\s+exited\s+with\s+code\s+(\d+)")
# The projects that need keys which seedstorm ignores. The guide lists these.
DIFFERENT = {"limits"}


def under_docker(directory: Path) -> tuple[int, str]:
    # Compose exits with 1 for its own errors, too, so these steps come first.
    run("docker compose build --quiet; docker compose config --quiet", directory)
    result = attempt("docker compose run --rm test", directory)
    run("docker compose down --volumes --timeout 0", directory)
    return result


def under_seedstorm(directory: Path) -> tuple[int, str]:
    code, output = attempt("seedstorm run compose.yaml --only test --faults none --logs", directory)
    # If the test cannot start its program, seedstorm takes that for a mistake in the file, and exits with 2.
    of_test = EXIT.search(output)
    return (int(of_test[1]) if code in (1, 2) and of_test else -code), output


def compare(case: Path) -> None:
    # Docker's containers change their bind mounts.
    real, simulated = (shutil.copytree(case, WORK / side / case.name) for side in ("real", "simulated"))
    for key in [*real.glob("*.key"), *simulated.glob("*.key")]:
        key.chmod(0o600)
    (expected, theirs), (got, ours) = under_docker(real), under_seedstorm(simulated)
    assert (expected != 0) == case.name.endswith("-fails"), f"Docker gives {expected}:\n{theirs}"
    both = f"Docker gives {expected}:\n{theirs}\nseedstorm gives {got}:\n{ours}"
    assert (got != expected) == (case.name in DIFFERENT), both


def digests_in_a_container() -> None:
    """A default container has Docker's seccomp profile, and lacks most capabilities."""
    directory = project({"compose.yaml": """
name: shop
x-seedstorm: {image_sources: {"tools:1": "docker-archive:/tmp/tools.tar"}}
services:
  cache: {image: "tools:1", command: redis-server --protected-mode no}
  test: {image: "tools:1", command: redis-cli -h cache -r 20 -i 0.1 incr count, depends_on: [cache]}
""".replace("/tmp/tools.tar", TOOLS)})
    mounts = " ".join(f"--volume {path}:{path}:ro" for path in (SEEDSTORM, TOOLS, directory))
    for scenario in ("raft", "compose.yaml --faults mild"):
        command = f"{SEEDSTORM} run {scenario} --seed 1 --json"
        outputs = run(command, directory), run(f"docker run --rm {mounts} -w {directory} tools:1 {command}")
        outside, inside = (re.findall(r'"digest": "\w+"', output) for output in outputs)
        assert outside and outside == inside, f"{scenario}: {outside} outside, and {inside} inside"


def main() -> None:
    run(f"docker load --input {TOOLS}")
    for name in ("postgres:15", "redis:7"):
        run(f"docker build --target {name.split(':')[0]} --tag {name} {HERE}/images")
    cases = [case for case in sorted((HERE / "cases").iterdir()) if case.name in sys.argv[3:] or not sys.argv[3:]]
    # A project mostly waits for the engine. No two of them may publish the same port, or name the same container.
    with ThreadPoolExecutor(4) as pool:
        results = list(pool.map(lambda case: passes(case.name, partial(compare, case)), cases))
    sys.exit(not all([*results, passes("digests in a container", digests_in_a_container)]))


main()
