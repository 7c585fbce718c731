"""A node of a key-value store. The bug: it does not replicate its writes, so only a single node is linearizable."""
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

values: dict[str, bytes] = {}


class Handler(BaseHTTPRequestHandler):
    def answer(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self) -> None:
        values[self.path] = self.rfile.read(int(self.headers["Content-Length"]))
        self.answer(200, b"")

    def do_GET(self) -> None:
        self.answer(200 if self.path in values else 404, values.get(self.path, b""))


HTTPServer(("", int(sys.argv[1])), Handler).serve_forever()
