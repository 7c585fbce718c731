#!/usr/bin/env python3
"""Keeps the sum in seq-kv. The mistake `lost-update` reads and writes it without comparing, and `stale-read` trusts
a plain read."""

import itertools

from node import BUG, MISMATCH, NO_KEY, Asking, Body, Node

node = Node()
numbers = itertools.count()


def current() -> Asking:
    # Only after a change of its own does a node see all earlier ones.
    if BUG != "stale-read":
        written = yield "seq-kv", {"type": "write", "key": node.name, "value": next(numbers)}
        if written["type"] == "error":
            return written
    found = yield "seq-kv", {"type": "read", "key": "sum"}
    return {"value": 0} if found.get("code") == NO_KEY else found


@node.on
def add(body: Body) -> Asking:
    while True:
        found = yield from current()
        if "value" not in found:
            return found
        old, new = found["value"], found["value"] + body["delta"]
        if BUG == "lost-update":
            done = yield "seq-kv", {"type": "write", "key": "sum", "value": new}
        else:
            done = yield "seq-kv", {"type": "cas", "key": "sum", "from": old, "to": new, "create_if_not_exists": True}
        if done.get("code") != MISMATCH:
            return done if done["type"] == "error" else {}


@node.on
def read(_: Body) -> Asking:
    return (yield from current())


node.run()
