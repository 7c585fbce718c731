"""A minimal HTTP server and client. They import next to nothing, because every run starts them again."""
import _socket
import _thread


def exchange(host: str, port: int, request: bytes, timeout: float) -> bytes:
    peer = _socket.socket()
    try:
        peer.settimeout(timeout)
        peer.connect((host.encode(), port))
        peer.send(request)
        return peer.recv(999)
    finally:
        peer.close()


def call(host: str, line: str, timeout: float = 0.1) -> str | None:
    """Sends a request such as `PUT /note/7`. Returns the body, or None after any error."""
    try:
        reply = exchange(host, 80, f"{line} HTTP/1.0\r\n\r\n".encode(), timeout).decode()
    except OSError:
        return None
    return reply.partition("\r\n\r\n")[2] if reply[9:12] == "200" else None


class Server:
    """Answers `PUT /note/7` with the result of `put_note("7")`, or with status 503 if that is None."""

    port = 80

    def respond(self, request: bytes) -> bytes:
        method, path = request.decode().split()[:2]
        resource, *values = path[1:].split("/")
        result = getattr(self, f"{method.lower()}_{resource}")(*values)
        status, body = (503, "") if result is None else (200, result)
        return f"HTTP/1.0 {status} X\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()

    def answer(self, peer: _socket.socket) -> None:
        try:
            if request := peer.recv(999):
                peer.send(self.respond(request))
        except OSError:
            pass
        peer.close()

    def serve(self) -> None:
        listener = _socket.socket()
        listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
        listener.bind(("", self.port))
        listener.listen()
        while True:
            descriptor, _ = getattr(listener, "_accept")()
            _thread.start_new_thread(self.answer, (_socket.socket(fileno=descriptor),))
