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
CALLS = "cli::compose::calls cli::compose::accept cli::compose::corpus cli::compose::request_faults"
COMMANDS = "end_to_end cli::run cli::replay cli::gate cli::shrink cli::input cli::list cli::report cli::truthful"

# The integration tests that a change below a directory selects. The longest match counts.
TESTS = {
    "crates/simulator": f"kernel {STATE_MACHINES} cli::input cli::kernel",
    "crates/simulator/history": f"{STATE_MACHINES} cli::history cli::recorded",
    "crates/state_machines": f"{STATE_MACHINES} cli::explanations cli::list",
    "crates/linux": f"machine {PROGRAMS} cli::compose::linux cli::call_faults cli::inside",
    "crates/linux/debugger": "cli::inside cli::compose::visits",
    "crates/linux/image": "end_to_end cli::compose::images",
    "crates/traffic": f"end_to_end {CALLS} cli::compose::traffic cli::compose::stories",
    "crates/traffic/account": "cli::compose::stories cli::compose::differences cli::compose::outputs",
    "crates/traffic/suite": "cli::compose::runners cli::compose::suite_results cli::compose::selection",
    "crates/applications": f"{PROGRAMS} {CALLS} cli::verdicts cli::compose::volumes cli::compose::trials",
    "crates/applications/compose": "end_to_end cli::compose",
    "crates/applications/maelstrom": "cli::maelstrom",
    "crates/applications/operations": "cli::clients cli::verdicts cli::history",
    "crates/applications/search": "end_to_end cli::anchors cli::search cli::guided",
    "crates/commands/campaign": f"{COMMANDS} {CALLS} protocols cli::search cli::compose::shrinking",
    "crates/commands/cli": f"{COMMANDS} {CALLS} guide cli::first_steps cli::history cli::compose::stories",
    "crates/commands/cli/src/sweep": "end_to_end cli::sweep cli::compose::sweeps",
    "crates/commands/cli/src/report/sweep": "end_to_end cli::sweep cli::compose::sweeps",
    "crates/commands/cli/src/commands/sweep": "end_to_end cli::sweep cli::compose::sweeps",
    "crates/linux/supervisor/tests": "machine",
    "docs": "guide",
    "skills": "guide",
    "tests/snapshots": "digests",
    "tests/tidy": "tidy",
}
# The parts of `.ci/run` that a change below a directory selects.
PARTS = {"docs": "guide", "tests/stored": "stored"}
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
        tests = ["guide::links", "guide::length"] if is_text else longest_match(TESTS, path) or tests_in(root, path)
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
    parts = ["format", *(["crates"] if selection.packages else []), "affected", *sorted(selection.parts)]
    result = ["parts " + " ".join(parts), *(f"package {name}" for name in sorted(selection.packages))]
    modules = [name.partition("::") for name in sorted(selection.tests)]
    for target in sorted({target for target, _, _ in modules}):
        filters = [] if target in selection.tests else [f"{module}::" for of, _, module in modules if of == target]
        result.append(" ".join(["test", target, *filters]))
    return result


def git(*arguments: str) -> str:
    """Returns what Git prints, which is nothing if it fails."""
    done = subprocess.run(["git", *arguments], capture_output=True, text=True, check=False)
    return done.stdout.rstrip("\n")


def changed_files(copy: Path) -> tuple[str, list[Path]]:
    """Returns what the files are compared with, and those whose content differs from it."""
    in_copy = f"--git-dir={copy / '.git'}"
    since, base = "the last run that passed", git(in_copy, "rev-parse", "--verify", "--quiet", "refs/passed")
    if not base:
        base = git("merge-base", "HEAD", "@{upstream}") or git("rev-parse", "HEAD")
        since = f"commit {base[:8]}"
    objects = git("rev-parse", "--path-format=absolute", "--git-path", "objects")
    names = subprocess.check_output(
        ["git", in_copy, "diff-tree", "-r", "--name-only", "-z", base, "HEAD"],
        env=os.environ | {"GIT_ALTERNATE_OBJECT_DIRECTORIES": objects},
    )
    return since, [Path(os.fsdecode(name)) for name in names.split(b"\0") if name]


def main() -> None:
    copy = Path(sys.argv[1])
    since, paths = changed_files(copy)
    selected = lines(select(copy, paths))
    print(f"== files that have changed since {since}: {len(paths)}", *selected, sep="\n", file=sys.stderr)
    print(*selected, sep="\n")


if __name__ == "__main__":
    main()
