"""Takes orders: `POST /7` stores order 7, and queues it for the worker."""
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from store import queue, sql


class Orders(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = int(self.path[1:])
        sql("INSERT INTO orders (id) VALUES (%s)", order)
        queue.lpush("orders", order)
        self.send_response(201)
        self.end_headers()


ThreadingHTTPServer(("", 8000), Orders).serve_forever()
