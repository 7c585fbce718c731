#!/usr/bin/env python3
"""The first node keeps all logs in a file. The mistake `lost-write` answers before the disk has a message."""

import json
import os

from node import BUG, Asking, Body, Node

node = Node()
logs: dict[str, list[int]] = {}
committed: dict[str, int] = {}


def recover() -> int:
    """Reads the file up to its first torn line, and returns it."""
    file = os.open("/var/lib/messages", os.O_RDWR | os.O_CREAT | os.O_APPEND)
    length = 0
    for line in os.pread(file, os.fstat(file).st_size, 0).splitlines(keepends=True):
        if b"\0" in line or not line.endswith(b"\n"):
            break
        key, message = json.loads(line)
        logs.setdefault(key, []).append(message)
        length += len(line)
    os.ftruncate(file, length)
    os.fsync(file)
    os.fsync(os.open("/var/lib", os.O_RDONLY))
    return file


disk = recover()


@node.on
def send(body: Body) -> Asking:
    if node.name != node.names[0]:
        return (yield node.names[0], body)
    os.write(disk, (json.dumps([body["key"], body["msg"]]) + "\n").encode())
    if BUG != "lost-write":
        os.fsync(disk)
    log = logs.setdefault(body["key"], [])
    log.append(body["msg"])
    return {"offset": len(log) - 1}


@node.on
def poll(body: Body) -> Asking:
    if node.name != node.names[0]:
        return (yield node.names[0], body)
    starts = body["offsets"].items()
    return {"msgs": {key: list(enumerate(logs.get(key, [])[start : start + 50], start)) for key, start in starts}}


# A committed offset may be too low, so each node has its own.
@node.on
def commit_offsets(body: Body) -> Body:
    committed.update(body["offsets"])
    return {}


@node.on
def list_committed_offsets(body: Body) -> Body:
    return {"offsets": {key: committed[key] for key in body["keys"] if key in committed}}


node.run()
