"""The test command of the gates. The argument names the resource to test. Requests may fail, but results must hold."""
import sys
import time

from version import ADDED_QUERY, ADDED_TEST, LATER_START
from web import call, exchange

RESOURCE = sys.argv[1]


def ticket(operation: int) -> str | None:
    try:
        return exchange("tickets", 7000, bytes([0xFE, operation]), 0.1).hex() or None
    except OSError:
        return None


def read(key: str) -> str | None:
    return ticket(0) if RESOURCE == "ticket" else call("store", f"GET /value/{key}")


def write(key: str) -> str | None:
    if RESOURCE == "ticket":
        return ticket(1)
    if RESOURCE == "lease":
        call("api", f"PUT /lease/{key}")
        return call("store", f"PUT /owner/{key}/2")
    return call("api" if RESOURCE == "payment" else "store", f"PUT /{RESOURCE}/{key}", 0.5)


def test_added() -> None:
    """Sends the same kind of request as the real test, so that a count of requests no longer fits."""
    write("100")
    time.sleep(0.15)


def test_results() -> None:
    replies = {}
    for key in "1234":
        if ADDED_QUERY:
            read(key)
        replies[key] = write(key)
        time.sleep(0.1)
    time.sleep(1)
    for key, reply in replies.items():
        value = read(key)
        if RESOURCE in ("session", "order"):
            assert reply is None or value != "", "an acknowledged write is lost"
        elif RESOURCE == "transfer":
            assert value != "debited", "money is missing"
        elif RESOURCE == "payment":
            assert len(value or "") <= 1, "charged twice"
        elif RESOURCE == "lease":
            assert reply is None or value != "1", "the old owner is back"
        elif RESOURCE == "ticket":
            assert reply is None or list(replies.values()).count(reply) == 1, "a ticket was issued twice"


if LATER_START:
    time.sleep(0.3)
if ADDED_TEST:
    test_added()
test_results()
