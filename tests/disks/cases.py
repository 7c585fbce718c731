"""Small sequences of file operations, and what a power failure leaves of each.

A case is a generator. It prepares its files, yields, acts, and yields again; the power fails after that. As a
program, this file repeats the case that its argument names after each boot, and prints what the last boot has left.
"""
import ctypes
import mmap
import os
import sys
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

PAGE = 4096
FAR = 1 << 21
Steps = Iterator[None]


class Case(NamedTuple):
    text: str
    steps: Callable[[], Steps]
    outcome: Callable[[], str]
    waits: int = 0
    """How many seconds pass before the power fails."""


def write(path: str, data: bytes | mmap.mmap, at: int = 0, flags: int = 0) -> None:
    file = os.open(path, os.O_WRONLY | os.O_CREAT | flags)
    os.pwrite(file, data, at)
    os.close(file)


def on(path: str, call: Callable[[int], object]) -> None:
    file = os.open(path, os.O_RDONLY)
    call(file)
    os.close(file)


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def content() -> str:
    if not os.path.exists("file"):
        return "no file"
    data = read("file")
    return "zeros" if data.endswith(b"\0") else data[-3:].decode() or "empty"


def new_pages() -> str:
    data = read("file")
    return [["neither", "second"], ["first", "both"]][data[0]][data[FAR]]


def name() -> str:
    return "new name" if os.path.exists("renamed") else "old name"


def overwrite() -> Steps:
    write("file", bytes(FAR + PAGE))
    yield
    write("file", b"\1", FAR)
    write("file", b"\1")
    # This starts the write-back of one page, which Linux may also do by itself.
    on("file", lambda file: ctypes.CDLL(None).sync_file_range(file, ctypes.c_long(0), ctypes.c_long(PAGE), 7))
    yield


def msync() -> Steps:
    write("file", bytes(FAR + PAGE))
    yield
    with open("file", "r+b") as file:
        memory = mmap.mmap(file.fileno(), 0)
    memory[FAR] = memory[0] = 1
    memory.flush(0, PAGE)
    yield


def sync_another_file() -> None:
    write("other", b"new", 3)
    on("other", os.fsync)


def prepare() -> None:
    write("file", b"old")
    write("other", b"old")


def append() -> Steps:
    prepare()
    yield
    write("file", b"new", 3)
    sync_another_file()
    yield


def append_directly() -> Steps:
    prepare()
    os.truncate("file", 0)
    yield
    page = mmap.mmap(-1, PAGE)
    page[-3:] = b"new"
    write("file", page, flags=os.O_DIRECT)
    write("other", b"new")
    on("other", os.fdatasync)
    yield


def truncate() -> Steps:
    prepare()
    yield
    os.truncate("file", 0)
    sync_another_file()
    yield


def rename(then: Callable[[], None]) -> Steps:
    prepare()
    yield
    os.rename("file", "renamed")
    then()
    yield


def replace() -> Steps:
    prepare()
    yield
    write("temporary", b"new")
    os.rename("temporary", "file")
    on(".", os.fsync)
    yield


def create() -> Steps:
    yield
    write("file", b"new")
    yield


CASES = {
    "overwrite": Case("Overwrite the second page of a file, then the first", overwrite, new_pages),
    "msync": Case("Change two mapped pages; `msync` the first", msync, new_pages),
    "append": Case("Append; `fsync` another file", append, content),
    "direct": Case("Append with `O_DIRECT`; `fdatasync` an overwrite elsewhere", append_directly, content),
    "truncate": Case("Truncate; `fsync` another file", truncate, content),
    "rename": Case("Rename; `fsync` another file", lambda: rename(sync_another_file), name),
    "fdatasync": Case("Rename; `fdatasync` the file", lambda: rename(lambda: on("renamed", os.fdatasync)), name),
    "replace": Case("Rename an unsynced file over another; `fsync` the directory", replace, content),
    "recent": Case("Write a new file; wait 7 seconds", create, content, 7),
    "idle": Case("Write a new file; wait for write-back", create, content, 40),
}


def serve(case: Case) -> None:
    os.makedirs("/var/lib/case", exist_ok=True)
    os.chdir("/var/lib/case")
    if os.path.exists("/var/lib/booted"):
        print("outcome:", case.outcome(), flush=True)
    for path in os.listdir():
        os.remove(path)
    write("/var/lib/booted", b"")
    steps = case.steps()
    next(steps)
    os.sync()
    next(steps)
    time.sleep(3600)


if __name__ == "__main__":
    serve(CASES[sys.argv[1]])
