"""A client for `seedstorm cluster --client 'python3 client.py' --workload lock`. Fill in `acquire` and `release`.

Several such processes share one lock. Each gets a `release` after it has got the lock, and at no other time.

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


def acquire(host: str, port: int) -> int | None:
    """Returns once it has the lock: the fencing token, or else None. Raises `Failed` if somebody else has the lock.

    Do not wait for more than a second. After any exception, do not renew a lease that the store may have granted.
    """
    raise NotImplementedError("acquire")


def release(host: str, port: int) -> None:
    """Gives the lock back, unless somebody else has it by now. Stop renewing it, even if this fails."""
    raise NotImplementedError("release")


def carry_out(f: str, host: str, port: int) -> dict[str, object]:
    if f not in ("acquire", "release"):
        raise NotImplementedError(f)
    return {"type": "done", "value": globals()[f](host, port)}


for line in sys.stdin:
    call = json.loads(line)
    try:
        answer = carry_out(call["f"], call["host"], call["port"])
    except NotImplementedError:
        raise
    except Exception as error:
        print(repr(error), file=sys.stderr)
        answer = {"type": "failed" if isinstance(error, Failed) else "unknown"}
    print(json.dumps(answer), flush=True)
