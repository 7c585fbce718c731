"""A node of a key-value store whose first member has all values. The bug: they are lost when it is removed."""
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import Request, urlopen

own = sys.argv[1]
members = sys.argv[2:] or ["7000", "7001", "7002"]
values: dict[str, bytes] = {}


def ask(port: str, method: str, path: str, body: bytes) -> tuple[int, bytes]:
    try:
        with urlopen(Request(f"http://127.0.0.1:{port}{path}", body, method=method), timeout=1) as response:
            return response.status, response.read()
    except HTTPError as error:
        return error.code, b""
    except OSError:
        return 503, b""


def serve(method: str, path: str, body: bytes) -> tuple[int, bytes]:
    if path == "/members":
        members[:] = body.decode().split()
    elif method == "POST":
        new = [port for port in members if port != body.decode()] + ([body.decode()] if path == "/add" else [])
        return max(ask(port, "PUT", "/members", " ".join(new).encode()) for port in new)
    elif own != members[0]:
        return ask(members[0], method, path, body)
    elif method == "GET":
        return (200, values[path]) if path in values else (404, b"")
    else:
        values[path] = body
    return 200, b""


class Handler(BaseHTTPRequestHandler):
    def answer(self) -> None:
        status, body = serve(self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass

    do_GET = do_PUT = do_POST = answer


ThreadingHTTPServer(("", int(own)), Handler).serve_forever()
