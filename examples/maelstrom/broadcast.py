#!/usr/bin/env python3
"""Tells its neighbours what is new until they confirm it. The mistake `lost-message` tells them once."""

from node import BUG, Body, Node

node = Node()
known: set[int] = set()
unconfirmed: dict[str, set[int]] = {}


def learn(messages: list[int]) -> None:
    new = set(messages) - known
    known.update(new)
    for neighbour, waiting in unconfirmed.items():
        if neighbour != node.sender:
            waiting.update(new)


@node.on
def topology(body: Body) -> Body:
    unconfirmed.update({neighbour: set() for neighbour in body["topology"][node.name]})
    return {}


@node.on
def broadcast(body: Body) -> Body:
    learn([body["message"]])
    return {}


@node.on
def read(_: Body) -> Body:
    return {"messages": list(known)}


@node.on
def gossip(body: Body) -> None:
    learn(body["messages"])
    node.send(node.sender, {"type": "gossip_ok", "messages": body["messages"]})


@node.on
def gossip_ok(body: Body) -> None:
    unconfirmed[node.sender].difference_update(body["messages"])


def tell_neighbours() -> None:
    for neighbour, waiting in unconfirmed.items():
        if waiting:
            node.send(neighbour, {"type": "gossip", "messages": list(waiting)})
        if BUG == "lost-message":
            waiting.clear()


node.every(0.2, tell_neighbours)
node.run()
