"""A client for `seedstorm cluster --client 'python3 client.py' --workload queue`. Fill in `enqueue` and `dequeue`.

Several such processes share one queue. Create it if it is missing. seedstorm drains it at the end of each run.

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


def enqueue(host: str, port: int, message: int) -> int | None:
    """Returns once the queue has acknowledged the message: its position, such as an offset, or else None."""
    raise NotImplementedError("enqueue")


def dequeue(host: str, port: int) -> int | tuple[int, int] | None:
    """Takes one message, and acknowledges it. Returns it, or a pair of it and its position, or None if there is none.

    Return the message even if its acknowledgement times out. Raise `Failed` after an error if the queue will deliver
    an unseen message again. Each `unknown` excuses one lost message.
    """
    raise NotImplementedError("dequeue")


def carry_out(f: str, host: str, port: int, message: int) -> dict[str, object]:
    if f == "enqueue":
        return {"type": "done", "position": enqueue(host, port, message)}
    if f != "dequeue":
        raise NotImplementedError(f)
    result = dequeue(host, port)
    value, position = result if isinstance(result, tuple) else (result, None)
    return {"type": "done", "value": value, "position": position}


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
