"""`serve NAME ADDRESS...` answers with its name, its port and the peer's address. `ask ADDRESS...` prints the answers.

An address is `tcp/HOST/PORT` or `udp/HOST/PORT`, and may end with `/SOURCE` to bind first. `bind/HOST/PORT` only binds.
"""
import errno
import select
import socket
import sys


def parse(text):
    protocol, host, port, *source = text.split("/")
    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    new = socket.socket(family, socket.SOCK_DGRAM if protocol == "udp" else socket.SOCK_STREAM)
    new.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    if source:
        new.bind((source[0], 0))
    return new, (host.encode(), int(port))


def serve(name, addresses):
    servers = []
    for server, address in map(parse, addresses):
        server.bind(address)
        if server.type == socket.SOCK_STREAM:
            server.listen()
        servers.append(server)
    while True:
        for server in select.select(servers, [], [])[0]:
            greeting = f"{name}:{server.getsockname()[1]} sees "
            if server.type == socket.SOCK_STREAM:
                connection, peer = server.accept()
                connection.send((greeting + peer[0]).encode())
                connection.close()
            else:
                peer = server.recvfrom(9)[1]
                server.sendto((greeting + peer[0]).encode(), peer)


def ask(text):
    client, address = parse(text)
    client.settimeout(2)
    try:
        if text.startswith("bind"):
            client.bind(address)
            return "bound"
        client.connect(address)
        host, port, *_ = client.getpeername()
        assert port == address[1]
        if client.type == socket.SOCK_DGRAM:
            client.send(b"?")
        return client.recv(99).decode() + (f" at [{host}]" if ":" in host else f" at {host}")
    except socket.gaierror:
        return "unknown"
    except OSError as error:
        return errno.errorcode.get(error.errno, "timeout")


if sys.argv[1] == "serve":
    serve(sys.argv[2], sys.argv[3:])
for text in sys.argv[2:]:
    print(text, ask(text))
