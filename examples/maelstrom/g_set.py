#!/usr/bin/env python3
"""Sends its whole set to all others now and then. The mistake `larger-wins` keeps the larger of two sets."""

from node import BUG, Body, Node

node = Node()
elements: set[int] = set()


@node.on
def add(body: Body) -> Body:
    elements.add(body["element"])
    return {}


@node.on
def read(_: Body) -> Body:
    return {"value": list(elements)}


@node.on
def merge(body: Body) -> None:
    if BUG == "larger-wins" and len(body["elements"]) > len(elements):
        elements.clear()
    elements.update(body["elements"])


def replicate() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "merge", "elements": list(elements)})


node.every(1, replicate)
node.run()
