#!/usr/bin/env python3
"""Checks that the hooks report single tests with the latest release of each runner that npm or PyPI has.

    tests/runners/latest.py SEEDSTORM DIRECTORY [RUNNER...]

The runners and the latest Node.js are installed into DIRECTORY. Each gets one test that passes and one that fails.
"""
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path


@dataclass
class Runner:
    package: str
    command: str
    files: dict[str, str]
    # The name of the test that fails.
    failed: str


def of_javascript(head: str, test: str = "it") -> str:
    return f"{head}\n{test}('adds', () => {{}});\n{test}('errs', () => {{ throw new Error('no sum'); }});\n"


def of_python(module: str) -> str:
    return (f"from {module} import TestCase\nclass Sums(TestCase):\n"
            "  def test_adds(self): pass\n  def test_errs(self): self.fail('no sum')\n")


def of_bruno(name: str, status: int) -> str:
    return (f"meta {{\n  name: {name}\n  type: http\n}}\nget {{\n  url: http://127.0.0.1:8000/\n}}\n"
            f"assert {{\n  res.status: eq {status}\n}}\n")


SERVER = "require('http').createServer((_, response) => response.end()).listen(8000)"
OF_NPM = {
    "jest": Runner("jest", "npx jest", {"a.test.js": of_javascript("")}, "a.test.js > errs"),
    "vitest": Runner("vitest", "npx vitest run", {"a.test.mjs": of_javascript("import { it } from 'vitest';")},
                     "a.test.mjs > errs"),
    "mocha": Runner("mocha", "npx mocha a.js", {"a.js": of_javascript("")}, "a.js > errs"),
    "jasmine": Runner("jasmine", "npx jasmine a.js", {"a.js": of_javascript("")}, "errs"),
    "node": Runner("", "node --test a.js", {"a.js": of_javascript("const { it } = require('node:test');")},
                   "a.js > errs"),
    "playwright": Runner("@playwright/test", "npx playwright test",
                         {"a.spec.js": of_javascript("const { test } = require('@playwright/test');", "test")},
                         "a.spec.js > errs"),
    "bruno": Runner("@usebruno/cli", "sh run.sh", {
        "run.sh": "node server.js & sleep 1; npx bru run; status=$?; kill $!; exit $status",
        "server.js": SERVER,
        "bruno.json": '{"version": "1", "name": "sums", "type": "collection"}',
        "adds.bru": of_bruno("adds", 200),
        "errs.bru": of_bruno("errs", 404),
    }, "errs.bru"),
}
OF_PYPI = {
    "pytest": Runner("pytest", "pytest", {"test_a.py": of_python("unittest")}, "test_a.py::Sums::test_errs"),
    "django": Runner("django", "django-admin test --settings settings --pythonpath .",
                     {"test_a.py": of_python("unittest"), "settings.py": ""}, "test_a.Sums.test_errs"),
    "trial": Runner("twisted", "python -m twisted.trial test_a", {"test_a.py": of_python("twisted.trial.unittest")},
                    "test_a.Sums.test_errs"),
}


def run(command: list[str], directory: Path) -> str:
    return subprocess.run(command, cwd=directory, check=True, stdout=subprocess.PIPE, text=True).stdout


def install(name: str, runner: Runner, tools: Path, project: Path) -> str:
    """Returns the version."""
    if name in OF_PYPI:
        run([str(tools / "bin/python"), "-m", "pip", "install", "--quiet", "--upgrade", runner.package], project)
        return run([str(tools / "bin/python"), "-m", "pip", "show", runner.package], project).splitlines()[1]
    (project / "package.json").write_text("{}")
    if not runner.package:
        return run(["node", "--version"], project).strip()
    run(["npm", "install", "--silent", "--no-audit", f"{runner.package}@latest"], project)
    return run(["npm", "ls", "--parseable", "--long"], project).split(":")[-1].strip()


def check(seedstorm: Path, name: str, runner: Runner, directory: Path) -> bool:
    project = directory / name
    project.mkdir(exist_ok=True)
    version = install(name, runner, directory / "tools", project)
    for file, text in runner.files.items():
        (project / file).write_text(text)
    shutil.rmtree(project / "failures", ignore_errors=True)
    options = "--faults none --seeds 1 --recheck-every 0 --no-reports --no-shrink".split()
    command = [str(seedstorm), "test", *options, "--", *runner.command.split()]
    ended = subprocess.run(command, cwd=project, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    said = " ".join(ended.stdout.split())
    has_passed = f"VIOLATED: {runner.failed}, in" in said and "2: 1 always passed, 1 failed" in said
    print(f"{name} ({version}): {'passed' if has_passed else 'FAILED'}", flush=True)
    if not has_passed:
        print(ended.stdout)
    return has_passed


def main() -> None:
    seedstorm, directory = (Path(word).resolve() for word in sys.argv[1:3])
    tools = directory / "tools"
    directory.mkdir(parents=True, exist_ok=True)
    action = "update" if tools.exists() else "create"
    run(["micromamba", action, "-y", "-q", "-p", str(tools), "-c", "conda-forge", "nodejs", "python", "pip"], directory)
    os.environ["PATH"] = f"{tools / 'bin'}:{os.environ['PATH']}"
    runners = OF_NPM | OF_PYPI
    results = [check(seedstorm, name, runners[name], directory) for name in sys.argv[3:] or runners]
    sys.exit(0 if all(results) else 1)


main()
