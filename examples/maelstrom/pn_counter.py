#!/usr/bin/env python3
"""Each node has a part of the sum, with a version. The mistake `larger-wins` takes the larger part for the newer."""

from node import BUG, Body, Node

node = Node()
# The version and the value of each node's part.
parts: dict[str, list[int]] = {}


@node.on
def add(body: Body) -> Body:
    version, value = parts.get(node.name, [0, 0])
    parts[node.name] = [version + 1, value + body["delta"]]
    return {}


@node.on
def read(_: Body) -> Body:
    return {"value": sum(value for _, value in parts.values())}


@node.on
def merge(body: Body) -> None:
    for name, part in body["parts"].items():
        parts[name] = max(parts.get(name, part), part, key=lambda it: it[1] if BUG == "larger-wins" else it[0])


def replicate() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "merge", "parts": parts})


node.every(1, replicate)
node.run()
