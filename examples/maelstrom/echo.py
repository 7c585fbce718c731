#!/usr/bin/env python3
"""Sends back what it gets. The mistake `short-buffer` has room for 14 characters only."""

from node import BUG, Body, Node

node = Node()


@node.on
def echo(body: Body) -> Body:
    return {"echo": body["echo"][:14] if BUG == "short-buffer" else body["echo"]}


node.run()
