#!/usr/bin/env python3
"""The first node executes all transactions. The mistake `aborted-read` calls one aborted whose answer is missing."""

from node import ABORT, BUG, TIMEOUT, Asking, Body, Node, error

node = Node()
lists: dict[int, list[int]] = {}


@node.on
def txn(body: Body) -> Asking:
    if node.name != node.names[0]:
        reply = yield node.names[0], body
        return error(ABORT, "no answer") if BUG == "aborted-read" and reply.get("code") == TIMEOUT else reply
    for step in body["txn"]:
        kind, key, element = step
        if kind == "append":
            lists[key] = [*lists.get(key, []), element]
        else:
            step[2] = lists.get(key)
    return {"txn": body["txn"]}


node.run()
