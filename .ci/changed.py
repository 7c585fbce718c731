#!/usr/bin/env python3
"""Selects the checks of `.ci/run changed`. Its argument is the copy of the checkout that `.ci/copy` has made.

It prints `parts NAME...` once, `package NAME` for each crate whose unit tests run, and `test TARGET [FILTER...]` for
each target of integration tests. If no rule here knows one of the paths, it prints only `everything`.
"""

import os
import subprocess
import sys
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

# Integration tests are named by their target, or by a module in it. These groups take a minute or two each.
STATE_MACHINES = "digests protocols end_to_end cli::run cli::replay cli::gate cli::shrink cli::losses cli::bugs"
PROGRAMS = "end_to_end cli::programs cli::restarts cli::snapshots cli::compose::services cli::compose::tests"
PROGRAMS += " cli::cluster"
CALLS = "cli::compose::calls cli::compose::accept cli::compose::corpus cli::compose::request_faults"
COMMANDS = "end_to_end cli::run cli::replay cli::gate cli::shrink cli::input cli::list cli::report cli::truthful"
COMMANDS += " cli::exported cli::panic cli::violation"

# The integration tests that a change below a directory selects. The longest match counts.
TESTS = {
    "crates/simulator": f"kernel {STATE_MACHINES} cli::input cli::kernel",
    "crates/simulator/history": f"{STATE_MACHINES} cli::history cli::recorded",
    "crates/simulator/yaml": "cli::input cli::compose cli::cluster",
    "crates/state_machines": f"{STATE_MACHINES} cli::explanations cli::list",
    "crates/linux": f"machine {PROGRAMS} cli::compose::linux cli::call_faults cli::inside cli::portable",
    "crates/linux/debugger": "cli::inside cli::compose::visits",
    "crates/linux/image": "end_to_end cli::compose::images",
    "crates/traffic": f"end_to_end {CALLS} cli::compose::traffic cli::compose::stories",
    "crates/traffic/account": "cli::compose::stories cli::compose::differences cli::compose::outputs",
    "crates/traffic/suite": "cli::compose::runners cli::compose::suite_results cli::compose::selection",
    "crates/applications": f"{PROGRAMS} {CALLS} cli::verdicts cli::ready cli::compose::volumes cli::compose::trials",
    "crates/applications/compose": "end_to_end cli::compose cli::cluster",
    "crates/applications/maelstrom": "cli::maelstrom",
    "crates/applications/operations": "cli::clients cli::verdicts cli::history cli::cluster",
    "crates/applications/search": "end_to_end cli::anchors cli::search cli::guided",
    "crates/commands/campaign": f"{COMMANDS} {CALLS} protocols cli::search cli::compose::shrinking",
    "crates/commands/cli": f"{COMMANDS} {CALLS} guide cli::first_steps cli::history cli::compose::stories",
    "crates/commands/cli/src/sweep": "end_to_end cli::sweep cli::compose::sweeps",
    "crates/commands/cli/src/report/sweep": "end_to_end cli::sweep cli::compose::sweeps",
    "crates/commands/cli/src/commands/sweep": "end_to_end cli::sweep cli::compose::sweeps",
    "crates/commands/diagnosis": f"{PROGRAMS} cli::compose cli::anchors cli::guided cli::inside",
    "crates/commands/program_cli": f"{PROGRAMS} cli::compose cli::maelstrom cli::portable",
    "crates/commands/program_cli/src/cluster": "cli::cluster",
    "crates/commands/program_cli/src/sweep": "cli::compose::sweeps",
    "crates/linux/supervisor/tests": "machine",
    "docs": "guide",
    "docs/src/programs/known": "guide cli::known",
    "docs/src/reference/system-calls": "guide machine",
    "skills": "guide",
    "tests/snapshots": "digests",
    "tests/tidy": "tidy",
}
# The parts of `.ci/run` that a change below a directory selects.
PARTS = {
    "crates/applications/application": "stored",
    "crates/commands/campaign": "stored",
    "crates/commands/program_cli": "stored",
    "crates/simulator/kernel": "stored",
    "docs": "guide",
    # These pages are doctests.
    "docs/src/how-to/rust": "guide unit",
    "docs/src/tutorials/first-protocol": "guide unit",
    "tests/stored": "stored",
}
# The targets whose files are in `tests/TARGET` or `tests/TARGET.rs`.
TARGETS = ["cli", "digests", "end_to_end", "guide", "kernel", "protocols", "tidy"]
SCRIPTS = [".py", ".sh", ".go", ".cjs", ".js", ".php"]


@dataclass
class Selection:
    parts: set[str] = field(default_factory=set)
    packages: set[str] = field(default_factory=set)
    tests: set[str] = field(default_factory=lambda: {"tidy"})


def longest_match(table: dict[str, str], path: Path) -> list[str]:
    """The names that the table has for the path, or for the nearest directory above it. `a.rs` counts as `a`."""
    places = [path.with_suffix(""), *path.parents]
    return next((table[str(place)].split() for place in places if str(place) in table), [])


def tests_in(root: Path, path: Path) -> list[str]:
    """The tests that a file in `tests` belongs to: its own if it has any, and otherwise all of its target."""
    names = path.with_suffix("").parts[1:]
    if path.parts[0] != "tests" or names[0] not in TARGETS:
        return []
    file = root / path
    has_tests = path.suffix == ".rs" and path.stem != "main" and file.exists() and "#[test]" in file.read_text()
    return ["::".join(names) if has_tests else names[0]]


def select(root: Path, paths: list[Path]) -> Selection | None:
    """Returns the checks for these changed files, or None if all are needed."""
    selection = Selection()
    for path in paths:
        is_text = path.suffix == ".md" and path.parts[0] not in ["docs", "tests"]
        tests = ["guide::links", "guide::found"] if is_text else longest_match(TESTS, path) or tests_in(root, path)
        if path.parts[0] == "skills" or path == Path("README.md"):
            tests = ["guide"]
        parts = longest_match(PARTS, path)
        if not tests and not parts:
            return None
        selection.tests.update(tests)
        selection.parts.update(parts)
        if path.suffix in SCRIPTS:
            selection.parts.add("scripts")
        if path.parts[0] == "crates" and path.suffix in [".js", ".css", ".html"]:
            selection.parts.add("browser")
        if path.suffix in [".rs", ".toml"]:
            selection.parts.add("lint")
        manifest = root.joinpath(*path.parts[:3], "Cargo.toml")
        if path.parts[0] == "crates" and not is_text and manifest.exists():
            selection.packages.add(tomllib.loads(manifest.read_text())["package"]["name"])
    return selection


def lines(selection: Selection | None) -> list[str]:
    if selection is None:
        return ["everything"]
    # `unit` must come before the parts that use the optimised build.
    first = ["format", *(["crates"] if selection.packages else []), *selection.parts & {"unit"}]
    parts = [*first, "affected", *sorted(selection.parts - {"unit"})]
    result = ["parts " + " ".join(parts), *(f"package {name}" for name in sorted(selection.packages))]
    modules = [name.partition("::") for name in sorted(selection.tests)]
    for target in sorted({target for target, _, _ in modules}):
        filters = [] if target in selection.tests else [f"{module}::" for of, _, module in modules if of == target]
        result.append(" ".join(["test", target, *filters]))
    return result


def changed_files(copy: Path) -> list[Path] | None:
    """Returns the files that differ from those of the last run that passed, or None if no run has."""
    command = ["git", f"--git-dir={copy / '.git'}", "diff-tree", "-r", "--name-only", "-z", "refs/passed", "HEAD", "--"]
    done = subprocess.run(command, capture_output=True, check=False)
    return [Path(os.fsdecode(name)) for name in done.stdout.split(b"\0") if name] if done.returncode == 0 else None


def main() -> None:
    copy = Path(sys.argv[1])
    paths = changed_files(copy)
    selected = lines(None if paths is None else select(copy, paths))
    why = "no run has passed yet" if paths is None else f"files that differ from the last run that passed: {len(paths)}"
    print(f"== {why}; selected:", *selected, sep="\n", file=sys.stderr)
    print(*selected, sep="\n")


if __name__ == "__main__":
    main()
