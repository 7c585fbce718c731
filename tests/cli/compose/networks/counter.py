"""A server counts requests on a Unix socket or on localhost. Its client must notice each restart, and never hang."""
import os
import socket
import sys
import time

role, is_unix = sys.argv[1], sys.argv[2] == "unix"
family, address = (socket.AF_UNIX, "/v/socket") if is_unix else (socket.AF_INET, (b"127.0.0.1", 7000))

if role == "server":
    if is_unix and os.path.exists(address):
        os.unlink(address)
    listener = socket.create_server(address, family=family)
    while True:
        connection, count = listener.accept()[0], 0
        while connection.recv(1):
            count += 1
            connection.send(b"%d" % count)

while True:
    connection, count = socket.socket(family), 0
    connection.settimeout(1)
    try:
        connection.connect(address)
        print("connected", flush=True)
        while connection.send(b"x") and (answer := connection.recv(9)):
            count += 1
            assert int(answer) == count
            time.sleep(0.2)
    except (ConnectionError, FileNotFoundError):
        time.sleep(0.2)
