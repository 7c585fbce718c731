#!/usr/bin/python3
"""Checks how seedstorm builds images with a real engine, and finds them in its store again."""
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

from harness import SEEDSTORM, WORK, passes, project, run

RUN = "seedstorm run compose.yaml --faults none --logs"
KEEP = f"{RUN} --keep --out failures/run.reproducer.json --force"
REPLAY = "rm -rf $SEEDSTORM_CACHE; seedstorm replay failures/run.reproducer.json --logs"
BASE = "FROM scratch\nCOPY busybox /bin/\nRUN [\"busybox\", \"--install\", \"-s\", \"/bin\"]\n"
CALLS = WORK / "calls"


def built_project(dockerfile: str = "") -> Path:
    dockerfile = f"FROM base:1\n{dockerfile}COPY . /app\nCMD cat /app/word /word; ls /app"
    directory = project({"compose.yaml": "services: {test: {build: .}}", "Dockerfile": dockerfile, "word": "first\n"})
    (directory / "failures").mkdir()
    return directory


def build_base(name: str, word: str) -> None:
    directory = project({"Dockerfile": f"{BASE}RUN echo {word} >/word\nCMD cat /word"})
    shutil.copy("/bin/busybox", directory)
    run(f"docker build --tag {name} .", directory)


def commands_of(command: str, directory: Path) -> tuple[set[str], str]:
    """Which of Docker's slow commands a command uses, and its output."""
    CALLS.write_text("")
    output = run(command, directory)
    return {"build", "save"} & set(CALLS.read_text().split()), output


def a_rebuild() -> None:
    directory = built_project()
    assert commands_of(KEEP, directory)[0] == {"build", "save"}
    assert commands_of(RUN, directory)[0] == set(), "an unchanged project with a reproducer"
    (directory / "word").touch()
    assert commands_of(RUN, directory)[0] == {"build"}, "the same content gives the same image"
    # The containerd store drops an image that has lost its last name.
    run(f"docker tag {directory.name}-test earlier")
    (directory / "word").write_text("second\n")
    output = run(RUN, directory)
    assert "second" in output and "failures" not in output, output
    build_base("base:1", "another")
    assert "another" in run(RUN, directory)
    assert "first" in run(REPLAY, directory)


def a_moved_tag() -> None:
    name = "127.0.0.1:5000/app:1"
    directory = project({"compose.yaml": f"services: {{test: {{image: '{name}'}}}}"})
    build_base(name, "first")
    run(f"docker push {name}; docker rmi {name}; docker pull {name}; mkdir failures; {KEEP}", directory)
    run(f"docker rmi {name}")
    build_base(name, "second")
    run(f"docker push {name}; docker image prune --force")
    assert "first" in run(REPLAY, directory)


def a_slow_build() -> None:
    directory = built_project("RUN sleep 6\n")
    output = run("seedstorm test --for 4s --faults timing", directory)
    assert re.search(r"HOLDS.*\d\d+ (runs|seeds)", output, re.DOTALL), output


def a_failing_build() -> None:
    directory = built_project("RUN echo no rule; false\n")
    (directory / "compose.yaml").write_text("services: {a: {image: 'base:1'}, test: {build: .}}")
    CALLS.write_text("")
    output = run(f"rm -rf $SEEDSTORM_CACHE; {RUN}", directory, expected=2)
    assert "no rule" in output and "save" not in CALLS.read_text(), output


def an_engine_that_is_stopped() -> None:
    output = run(f"DOCKER_HOST=unix://{WORK}/none.sock {RUN}", built_project(), expected=2)
    assert "Is the docker daemon running?" in " ".join(output.split()), output


def a_full_disk() -> None:
    directory = built_project()
    small = f"mkdir {WORK}/small; mount -t tmpfs -o size=100k none {WORK}/small; SEEDSTORM_CACHE={WORK}/small"
    assert "no space left" in " ".join(run(f"{small} {RUN}", directory, expected=2).split())


def an_interrupt() -> None:
    # A shell makes a job in the background ignore SIGINT. Children would inherit that, but not this handler.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for step in ("build", "save"):
        directory = built_project(f"RUN echo {step} >/step\n")
        CALLS.write_text("")
        command = subprocess.Popen([SEEDSTORM, "test"], cwd=directory, start_new_session=True,
                                   stderr=subprocess.DEVNULL)
        while step not in CALLS.read_text() and command.poll() is None:
            time.sleep(0.005)
        os.killpg(command.pid, signal.SIGINT)
        assert command.wait(10) != 0
        assert "first" in run(RUN, directory)


def main() -> None:
    # This `docker` records its command. The other builders must not stand in for it.
    scripts = {"docker": f'echo "$1" >>{CALLS}; exec {shutil.which("docker")} "$@"',
               "podman": "false", "buildah": "false"}
    wrappers = project({name: f"#!/bin/sh\n{script}" for name, script in scripts.items()})
    run("chmod +x *", wrappers)
    os.environ["PATH"] = f"{wrappers}:{os.environ['PATH']}"
    settings = f"version: 0.1\nstorage: {{filesystem: {{rootdirectory: {WORK}/registry}}}}\n"
    settings += "http: {addr: '127.0.0.1:5000'}"
    subprocess.Popen(["docker-registry", "serve", project({"settings": settings}) / "settings"],
                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    build_base("base:1", "base")
    checks = [a_rebuild, a_moved_tag, a_slow_build, a_failing_build, an_engine_that_is_stopped, a_full_disk,
              an_interrupt]
    sys.exit(not all([passes(check.__name__.replace("_", " "), check) for check in checks]))


main()
