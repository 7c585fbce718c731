"""What the nodes in this folder share: messages, requests to others, and timers, all in one thread."""

import heapq
import itertools
import json
import os
import select
import sys
import time
from collections.abc import Callable, Generator
from typing import Any

Body = dict[str, Any]
# A handler that asks others yields the receiver and the request, and gets the reply.
Asking = Generator[tuple[str, Body], Body, Body]
Handler = Callable[[Body], Body | Asking | None]

TIMEOUT, ABORT, NO_KEY, MISMATCH = 0, 14, 20, 22
PATIENCE = 0.5

# The mistake that a scenario asks for.
BUG = os.environ.get("BUG")


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


class Node:
    def __init__(self) -> None:
        self.name = ""
        self.names: list[str] = []
        # The sender of the message that is being handled.
        self.sender = ""
        self._handlers: dict[str, Handler] = {"init": self._init}
        self._waiting: dict[int, Callable[[Body], None]] = {}
        self._timers: list[tuple[float, int, Callable[[], None]]] = []
        # Replies to the requests of an earlier life must not be taken for new ones.
        self._numbers = itertools.count(int.from_bytes(os.urandom(4), "big") << 16)

    @property
    def peers(self) -> list[str]:
        return [name for name in self.names if name != self.name]

    def on(self, handler: Handler) -> Handler:
        """Handles the messages whose type is the name of this function. What it returns is the reply."""
        self._handlers[handler.__name__] = handler
        return handler

    def every(self, seconds: float, act: Callable[[], None]) -> None:
        def again() -> None:
            act()
            self.every(seconds, act)

        self._after(seconds, again)

    def send(self, dest: str, body: Body) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}))

    def run(self) -> None:
        begun = b""
        while True:
            while self._timers and self._timers[0][0] <= time.monotonic():
                heapq.heappop(self._timers)[2]()
            sys.stdout.flush()
            wait = max(self._timers[0][0] - time.monotonic(), 0) if self._timers else None
            if select.select([0], [], [], wait)[0]:
                read = os.read(0, 1 << 16)
                if not read:
                    return
                *lines, begun = (begun + read).split(b"\n")
                for line in lines:
                    self._receive(json.loads(line))

    def _init(self, body: Body) -> Body:
        self.name, self.names = body["node_id"], body["node_ids"]
        return {}

    def _after(self, seconds: float, act: Callable[[], None]) -> None:
        heapq.heappush(self._timers, (time.monotonic() + seconds, next(self._numbers), act))

    def _receive(self, message: Body) -> None:
        body, self.sender = message["body"], message["src"]
        if "in_reply_to" in body:
            self._resume(body["in_reply_to"], body)
            return
        result = self._handlers[body["type"]](body)
        if isinstance(result, Generator):
            self._advance(message, result, None)
        elif result is not None:
            self._reply(message, result)

    def _resume(self, number: int, reply: Body) -> None:
        if number in self._waiting:
            self._waiting.pop(number)(reply)

    def _advance(self, message: Body, handler: Asking, reply: Body | None) -> None:
        try:
            dest, request = next(handler) if reply is None else handler.send(reply)
        except StopIteration as end:
            self._reply(message, end.value)
            return
        number = next(self._numbers)
        self._waiting[number] = lambda reply: self._advance(message, handler, reply)
        self._after(PATIENCE, lambda: self._resume(number, error(TIMEOUT, f"{dest} has not answered")))
        self.send(dest, request | {"msg_id": number})

    def _reply(self, message: Body, result: Body) -> None:
        asked = message["body"]
        self.send(message["src"], {"type": asked["type"] + "_ok"} | result | {"in_reply_to": asked["msg_id"]})
