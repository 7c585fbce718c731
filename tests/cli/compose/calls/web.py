"""A minimal HTTP server and client. They import next to nothing, because each finding boots the services again."""
import _socket
import _thread
import os

FIXED = bool(os.environ.get("FIXED"))


def connect(host, port, timeout):
    peer = _socket.socket()
    peer.settimeout(timeout)
    peer.connect((host.encode(), port))
    return peer


def call(host, line, timeout=5):
    """Sends a request such as `PUT /notes/7`, and returns the status."""
    peer = connect(host, 80, timeout)
    try:
        peer.send(line.encode() + b" HTTP/1.0\r\n\r\n")
        return int(peer.recv(999)[9:12] or 502)
    finally:
        peer.close()


def answer(peer, handlers):
    try:
        method, path = peer.recv(999).decode().split()[:2]
        resource, *values = path[1:].split("/")
        try:
            status = handlers[f"{method.lower()}_{resource}"](*values)
        except Exception:
            status = 503
        status, body = status if isinstance(status, tuple) else (status, b"")
        peer.send(b"HTTP/1.0 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))
    except (OSError, ValueError):
        pass
    peer.close()


def serve(handlers):
    """Answers `PUT /notes/7` with the status that `put_notes("7")` returns, with or without a body."""
    server = _socket.socket()
    server.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
    server.bind(("", 80))
    server.listen()
    while True:
        _thread.start_new_thread(answer, (_socket.socket(fileno=server._accept()[0]), handlers))
