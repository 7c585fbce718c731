"""A client for `seedstorm cluster --client 'python3 client.py' --workload counter`. Fill in `add` and `read`.

Several such processes share one counter, which begins at 0.

Each call has the `host` and `port` of a suggested node. A driver that finds its nodes by itself can ignore these.
Keep a connection between calls, and connect again after an error. Give the driver timeouts of a second or two: a client
that takes more than five is replaced. Print only to standard error.
"""

import json
import sys


class Failed(Exception):
    """Raise this only if the store promises that the operation had no effect, and never will, as for "not the leader".

    After a timeout or a lost connection, an operation may still take effect. Let such an exception pass, and the answer
    is `unknown`, which is always safe. A wrong `failed` makes a correct store look broken.
    """


def add(host: str, port: int, amount: int) -> None:
    """Returns once the store has acknowledged the addition. A driver that repeats it may count it twice."""
    raise NotImplementedError("add")


def read(host: str, port: int) -> int:
    """Returns the count."""
    raise NotImplementedError("read")


def carry_out(f: str, host: str, port: int, amount: int) -> dict[str, object]:
    if f == "add":
        add(host, port, amount)
        return {"type": "done"}
    if f != "read":
        raise NotImplementedError(f)
    return {"type": "done", "value": read(host, port)}


for line in sys.stdin:
    call = json.loads(line)
    try:
        answer = carry_out(call["f"], call["host"], call["port"], call["value"])
    except NotImplementedError:
        raise
    except Exception as error:
        print(repr(error), file=sys.stderr)
        answer = {"type": "failed" if isinstance(error, Failed) else "unknown"}
    print(json.dumps(answer), flush=True)
