"""Prints the licences of the libraries that are linked into the program, for the target given as the argument."""

import json
import subprocess
import sys
from pathlib import Path

INTRODUCTION = """\
The program seedstorm contains the Rust standard library (MIT OR Apache-2.0) and the libraries below. It is statically
linked with the GNU C Library (LGPL-2.1-or-later, https://www.gnu.org/software/libc). To link it with another version
of that library, build it from seedstorm's source with tools/package.sh.
"""


def cargo(arguments: str) -> str:
    return subprocess.check_output(["cargo", *arguments.split(), "--locked"], text=True)


def main() -> None:
    target = sys.argv[1]
    tree = cargo(f"tree --package seedstorm --edges normal,no-proc-macro --prefix none --target {target}")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    packages = json.loads(cargo(f"metadata --format-version 1 --filter-platform {target}"))["packages"]
    # Many libraries have the same text, which is printed once.
    users: dict[str, list[str]] = {}
    print(INTRODUCTION)
    for package in packages:
        if package["source"] is None or (package["name"], f"v{package['version']}") not in linked:
            continue
        print(f"{package['name']} {package['version']}: {package['license']}")
        for file in sorted(Path(package["manifest_path"]).parent.iterdir()):
            if file.is_file() and file.name.upper().startswith(("LICEN", "COPYING", "NOTICE")):
                users.setdefault(file.read_text(errors="replace").strip(), []).append(package["name"])
    for text, names in users.items():
        print(f"\n==== {', '.join(names)}\n\n{text}")


if __name__ == "__main__":
    main()
