"""A counter over HTTP, and its clients. Usage: counter.py serve | once | retrying | thread | fork | ordered | idle"""
import _socket, _thread, os, sys, time

mode, ADDRESS = sys.argv[1], ("127.0.0.1", 8000)


def serve(listener):
    count = 0
    while True:
        peer = _socket.socket(fileno=listener._accept()[0])
        try:
            while peer.recv(100):
                count += 1
                peer.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n%03d" % count)
        except OSError:
            pass


def connect(timeout=None):
    connection = _socket.socket()
    connection.settimeout(timeout)
    connection.connect(ADDRESS)
    return connection


def add(connection):
    connection.sendall(b"POST /add HTTP/1.1\r\n\r\n")
    return int(connection.recv(100)[-3:])


if mode in ("serve", "thread", "fork", "ordered"):
    listener = _socket.socket()
    listener.bind(ADDRESS)
    listener.listen()
    if mode == "thread":
        _thread.start_new_thread(serve, (listener,))
    elif mode == "serve" or mode == "fork" and os.fork() == 0:
        serve(listener)
time.sleep(0.2)

if mode == "ordered":
    if os.fork() == 0:
        connection = connect()
        connection.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        for byte in range(100):
            connection.sendall(bytes([byte]) * 20_000)
            time.sleep(0.001)
    else:
        assert open(listener._accept()[0], "rb").read() == b"".join(bytes([byte]) * 20_000 for byte in range(100))
elif mode == "idle":
    connection = connect(5)
    for _ in range(20):
        add(connection)
        time.sleep(0.1)
else:
    for expected in range(1, 21):
        time.sleep(0.2)
        connection = connect(None if mode == "once" else 0.1)
        try:
            count = add(connection)
        except TimeoutError:
            connection.close()
            count = add(connect())
        assert count == expected, "one call was counted twice"
