"""`PUT /orders/7` queues an order for the item in its body. `GET /orders/7` returns the item once it is stored."""
import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from store import STORE_ERRORS, queue, sql


class Orders(BaseHTTPRequestHandler):
    def do_PUT(self) -> None:
        item = self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            queue.lpush("orders", json.dumps([self.order(), item]))
        except STORE_ERRORS:
            return self.answer(503)
        self.answer(202)

    def do_GET(self) -> None:
        try:
            items = sql("SELECT item FROM orders WHERE id = %s", self.order())
        except STORE_ERRORS:
            return self.answer(503)
        if not items:
            return self.answer(404)
        self.answer(200, items[0].encode())

    def order(self) -> int:
        return int(self.path.removeprefix("/orders/"))

    def answer(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("", 8000), Orders).serve_forever()
