"""Three services with nine bugs. The argument names the service to run."""
import posix
import sys
import time

from version import ADDED_QUERY, FIXED
from web import Server, call

DATA = "/var/lib"


def load(name: str, default: str = "") -> str:
    try:
        with open(f"{DATA}/{name}") as file:
            return file.read()
    except FileNotFoundError:
        return default


def sync(path: str) -> None:
    descriptor = posix.open(path, posix.O_RDONLY)
    posix.fsync(descriptor)
    posix.close(descriptor)


def save(name: str, value: str, syncs: bool = True) -> str:
    with open(f"{DATA}/{name}.new", "w") as file:
        file.write(value)
    if syncs:
        sync(file.name)
    posix.rename(file.name, f"{DATA}/{name}")
    if syncs:
        sync(DATA)
    return ""


class Store(Server):
    def __init__(self) -> None:
        self.memory: dict[str, str] = {}
        self.limit = int(load("limit", "0"))

    def get_value(self, key: str) -> str:
        return self.memory.get(key) or load(key)

    def put_value(self, key: str) -> str:
        return save(key, "1")

    def put_session(self, key: str) -> str:
        """forgotten-write: the value is only in memory."""
        self.memory[key] = "1"
        return save(key, "1") if FIXED else ""

    def put_order(self, key: str) -> str:
        """missing-fsync: the file is not synced."""
        return save(key, "1", syncs=FIXED)

    def put_limit(self, key: str) -> str:
        """torn-file: the file is empty for a moment, and then the service cannot start."""
        if FIXED:
            return save("limit", "5")
        with open(f"{DATA}/limit", "w") as file:
            time.sleep(0.01)
            file.write("5")
        return ""

    def put_transfer(self, key: str) -> str:
        """half-transfer: the debit is committed before the credit."""
        save(key, "pending" if FIXED else "debited")
        time.sleep(0.01)
        return save(key, "done")

    def put_charge(self, key: str) -> str:
        """repeated-charge: a retry charges again."""
        self.memory[key] = "1" if FIXED else self.memory.get(key, "") + "1"
        time.sleep(0.03)
        return ""

    def put_owner(self, key: str, epoch: str) -> str:
        """late-write: the write of an earlier epoch is not fenced off."""
        self.memory[key] = max(epoch, self.memory.get(key, "")) if FIXED else epoch
        return ""


class Api(Server):
    free_slots = 1

    def respond(self, request: bytes) -> bytes:
        if ADDED_QUERY:
            call("store", "GET /value/flags")
        return super().respond(request)

    def put_payment(self, key: str) -> str | None:
        return "" if any(call("store", f"PUT /charge/{key}") is not None for _ in range(4)) else None

    def put_lease(self, key: str) -> str | None:
        return call("store", f"PUT /owner/{key}/1")

    def put_note(self, key: str) -> str | None:
        """swallowed-error: a failed write is reported as a success."""
        result = call("store", f"PUT /value/{key}", 1)
        return result if FIXED else ""

    def put_upload(self, key: str) -> str | None:
        """leaked-slot: a failed call does not return its slot."""
        if self.free_slots == 0:
            return None
        self.free_slots -= 1
        result = call("store", f"PUT /value/{key}", 1)
        self.free_slots += FIXED or result is not None
        return result


class Tickets(Server):
    """Speaks a binary protocol that seedstorm does not decode."""

    port = 7000

    def __init__(self) -> None:
        self.last = int(load("ticket", "0"))

    def respond(self, request: bytes) -> bytes:
        """reused-ticket: the counter is saved only at every second ticket."""
        if request == b"\xfe\x01":
            self.last += 1
            if FIXED or self.last % 2 == 0:
                save("ticket", str(self.last))
        return bytes([0xFE, self.last])


SERVICES: dict[str, type[Server]] = {"store": Store, "api": Api, "tickets": Tickets}
SERVICES[sys.argv[1]]().serve()
