#!/usr/bin/env python3
"""Counts within each life of each node. The mistake `duplicated-id` forgets that a node has several lives."""

import itertools
import os

from node import BUG, Body, Node

node = Node()
life = "" if BUG == "duplicated-id" else os.urandom(8).hex()
numbers = itertools.count()


@node.on
def generate(_: Body) -> Body:
    return {"id": f"{node.name}-{life}-{next(numbers)}"}


node.run()
