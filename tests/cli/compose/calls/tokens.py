"""A login that issues tokens, and a test that quotes them in its failure."""
import os
import socket
import sys
import threading

# Reports quote this file, so it must not have the mark itself.
MARK = "Mk" + "7"


def token():
    return MARK + os.urandom(8).hex()


def serve(listener):
    while True:
        connection, _ = listener.accept()
        connection.recv(4096)
        issued = token(), token(), token()
        print("issued", *issued, flush=True)
        connection.sendall(b'HTTP/1.0 200 OK\r\nSet-Cookie: id=%s\r\nX-Auth: %s\r\n\r\n{"token": "%s"}'
                           % tuple(map(str.encode, issued)))
        connection.close()


def test(host):
    sent = token(), token()
    connection = socket.create_connection((host, 80))
    connection.sendall(f"GET /login?api_key={sent[0]} HTTP/1.0\r\nCookie: a={sent[1]}; b=Mk7literal\r\n\r\n".encode())
    answer = connection.makefile("rb").read()
    issued = [MARK + part[:16].decode() for part in answer.split(MARK.encode())[1:]]
    raise AssertionError(" ".join(["refused", *sent, *issued]))


if sys.argv[1] == "api":
    serve(socket.create_server(("", 80)))
if sys.argv[1] == "both":
    threading.Thread(target=serve, args=[socket.create_server(("", 80))], daemon=True).start()
test("localhost" if sys.argv[1] == "both" else "api")
