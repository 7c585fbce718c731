"""Stores notes in Redis."""
from http.server import BaseHTTPRequestHandler, HTTPServer

import redis

db = redis.Redis("localhost", socket_timeout=1)


class Handler(BaseHTTPRequestHandler):
    def answer(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self):
        try:
            db.set(self.path, self.rfile.read(int(self.headers["Content-Length"])))
        except redis.RedisError:
            return self.answer(503, b"the note was not stored")
        self.answer(200)

    def do_GET(self):
        try:
            self.answer(200, db.get(self.path) or b"")
        except redis.RedisError:
            self.answer(503)


HTTPServer(("", 8000), Handler).serve_forever()
