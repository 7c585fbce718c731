#!/usr/bin/env python3
"""Read committed, and always available: each node executes transactions alone, and the last writer wins. The mistake
`intermediate-read` publishes the first write of a transaction to a key, not its last."""

from node import BUG, Body, Node

node = Node()
# The time of each value by a logical clock, its writer, and the value.
registers: dict[int, tuple[int, str, int]] = {}


@node.on
def txn(body: Body) -> Body:
    now = 1 + max((time for time, _, _ in registers.values()), default=0)
    own: dict[int, int] = {}
    for step in body["txn"]:
        kind, key, value = step
        if kind == "r":
            step[2] = own.get(key, registers[key][2] if key in registers else None)
            continue
        if key not in own or BUG != "intermediate-read":
            registers[key] = (now, node.name, value)
        own[key] = value
    return {"txn": body["txn"]}


@node.on
def merge(body: Body) -> None:
    for key, (time, writer, value) in body["registers"]:
        registers[key] = max(registers.get(key, (0, "", 0)), (time, writer, value))


def replicate() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "merge", "registers": list(registers.items())})


node.every(0.5, replicate)
node.run()
