"""`/sum/K` makes K calls to `store`, and `/pay` calls `payments` with retries. Any other route just answers.

With the arguments ROUNDS PAUSE PATH..., this is the load instead.
"""
import os
import socket
import sys
import threading
import time

RETRIES = int(os.environ.get("RETRIES", 0))
# After a connection to the store has failed, calls to it fail at once for this many seconds. If it is negative,
# the server exits.
BREAKER = float(os.environ.get("BREAKER", 0))
broken_until = 0.0


def call(connections, host, request):
    if host not in connections:
        connections[host] = socket.create_connection((host, 80))
    connection = connections.pop(host)
    connection.sendall(f"{request} HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
    response = connection.recv(999)
    if not response:
        raise ConnectionResetError
    if b"close" not in response:
        connections[host] = connection
    return int(response.split()[1])


def status_of(path, connections):
    global broken_until
    if path == "/pay":
        return 200 if any(call(connections, "payments", "POST /charges") == 200 for _ in range(RETRIES + 1)) else 502
    if not path.startswith("/sum/"):
        return 500 if path == "/broken" else 200
    if time.monotonic() < broken_until:
        return 503
    try:
        return max(call(connections, "store", f"GET /items/{n}") for n in range(int(path[5:])))
    except OSError:
        if BREAKER < 0:
            os._exit(3)
        broken_until = time.monotonic() + BREAKER
        return 503


def serve(client):
    connections = {}
    with client:
        while request := client.recv(999):
            status = status_of(request.split()[1].decode(), connections)
            client.sendall(b"HTTP/1.1 %d Status\r\nContent-Length: 0\r\n\r\n" % status)


def load(rounds, pause, *paths):
    connections, failures = {}, 0
    for path in paths * int(rounds):
        try:
            failures += call(connections, "api", f"GET {path}") != 200
        except OSError:
            failures += 1
        time.sleep(float(pause))
    return min(failures, 1)


if sys.argv[1:]:
    sys.exit(load(*sys.argv[1:]))
listener = socket.create_server(("", 80))
while True:
    threading.Thread(target=serve, args=[listener.accept()[0]]).start()
