"""A client for `seedstorm cluster --client 'python3 client.py' --workload transactions`. Fill in `txn`.

The store has a list of numbers under each key. Keys and elements fit into signed 32-bit numbers.

Each call has the `host` and `port` of a suggested node. A driver that finds its nodes by itself can ignore these.
Keep a connection between calls, and connect again after an error. Give the driver timeouts of a second or two: a client
that takes more than five is replaced. Print only to standard error.
"""

import json
import sys
from typing import Any


class Failed(Exception):
    """Raise this only if the store promises that the operation had no effect, and never will, as for "not the leader".

    After a timeout or a lost connection, an operation may still take effect. Let such an exception pass, and the answer
    is `unknown`, which is always safe. A wrong `failed` makes a correct store look broken.
    """


class Conflict(Failed):
    """Raise this if the store has rolled a transaction back because of another one. That is no lack of service."""


def txn(host: str, port: int, steps: list[list[Any]]) -> list[list[Any]]:
    """Runs these steps in one transaction, and returns them once that has committed.

    A step is `["append", key, element]` or `["r", key, None]`. Replace the None with the list, which may be empty.
    """
    raise NotImplementedError("txn")


def carry_out(f: str, host: str, port: int, steps: list[list[Any]]) -> dict[str, object]:
    if f != "txn":
        raise NotImplementedError(f)
    return {"type": "done", "value": txn(host, port, steps)}


for line in sys.stdin:
    call = json.loads(line)
    try:
        answer = carry_out(call["f"], call["host"], call["port"], call["value"])
    except NotImplementedError:
        raise
    except Exception as error:
        print(repr(error), file=sys.stderr)
        answer = {"type": "failed" if isinstance(error, Failed) else "unknown", "conflict": isinstance(error, Conflict)}
    print(json.dumps(answer), flush=True)
