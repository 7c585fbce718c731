#!/usr/bin/env python3
"""The first node has all values, and the others ask it. The mistake `stale-read` reads a copy instead."""

from node import BUG, MISMATCH, NO_KEY, Asking, Body, Node, error

node = Node()
values: dict[int, int] = {}


def execute(body: Body) -> Body:
    key, kind = body["key"], body["type"]
    if kind != "write" and key not in values:
        return error(NO_KEY, f"{key} has no value")
    if kind == "read":
        return {"value": values[key]}
    if kind == "cas" and values[key] != body["from"]:
        return error(MISMATCH, f"{key} has {values[key]}")
    values[key] = body["to" if kind == "cas" else "value"]
    for peer in node.peers:
        node.send(peer, {"type": "copy", "key": key, "value": values[key]})
    return {}


def serve(body: Body) -> Asking:
    if node.name == node.names[0] or (BUG == "stale-read" and body["type"] == "read"):
        return execute(body)
    return (yield node.names[0], body)


@node.on
def read(body: Body) -> Asking:
    return serve(body)


@node.on
def write(body: Body) -> Asking:
    return serve(body)


@node.on
def cas(body: Body) -> Asking:
    return serve(body)


@node.on
def copy(body: Body) -> None:
    values[body["key"]] = body["value"]


node.run()
