"""`server DIRECTORY` and `client DIRECTORY` talk over Unix sockets. The client prints what it observes."""
import errno
import os
import select
import socket
import struct
import sys
import time
from socket import SOCK_DGRAM, SOCK_SEQPACKET, SOCK_STREAM

LARGE = bytes(range(251)) * 4000


def bound(name, kind):
    new = socket.socket(socket.AF_UNIX, kind)
    new.bind(name)
    return new


def connected(name, kind):
    new = socket.socket(socket.AF_UNIX, kind)
    new.connect(name)
    return new


def read_all(stream):
    return b"".join(iter(lambda: stream.recv(50000), b""))


def show(what, call):
    try:
        print(what, call())
    except OSError as error:
        print(what, errno.errorcode[error.errno])


def server():
    streams, packets, datagrams = bound("s", SOCK_STREAM), bound("p", SOCK_SEQPACKET), bound("d", SOCK_DGRAM)
    idle = bound("idle", SOCK_STREAM)
    streams.listen()
    packets.listen()
    os.mkdir("ready")
    with streams.accept()[0] as stream:
        stream.sendall(read_all(stream))
    with packets.accept()[0] as stream:
        for message in [stream.recv(99), stream.recv(2)]:
            stream.send(message)
    received = [datagrams.recvfrom(9000) for _ in range(100)]
    datagrams.sendto(b"%d" % sum(len(data) for data, _ in received), received[0][1])
    last = streams.accept()[0]
    unread = streams.accept()[0]
    last.recv(1)
    for other in [streams, datagrams, idle, unread]:
        other.close()
    last.send(b"bye")


def client():
    while not os.path.exists("ready"):
        time.sleep(0.01)
    for name in ["missing", "idle", "d"]:
        show(name, lambda: connected(name, SOCK_STREAM))
    stream = connected("s", SOCK_STREAM)
    show("name", stream.getpeername)
    show("again", lambda: stream.connect("idle"))
    _, user, _ = struct.unpack("3i", stream.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    print("same user", user == os.getuid())
    stream.sendall(LARGE)
    stream.shutdown(socket.SHUT_WR)
    show("shut down", lambda: stream.send(b"x"))
    print("echo", read_all(stream) == LARGE)
    packets = connected("p", SOCK_SEQPACKET)
    packets.send(b"one")
    packets.send(b"two")
    print("packets", [packets.recv(99) for _ in range(3)])
    datagrams = bound("reply", SOCK_DGRAM)
    for _ in range(100):
        datagrams.sendto(bytes(5000), "d")
    print("datagrams", datagrams.recvfrom(99))
    last, unread = connected("s", SOCK_STREAM), connected("s", SOCK_STREAM)
    unread.setblocking(False)
    show("full", lambda: [unread.send(LARGE) for _ in range(20)])
    events = select.epoll()
    events.register(last, select.EPOLLRDHUP | select.EPOLLET)
    last.send(b"x")
    print("hang-up", events.poll()[0][1], read_all(last))
    show("closed", lambda: last.send(b"x"))
    show("stale", lambda: connected("s", SOCK_STREAM))
    show("stale datagrams", lambda: datagrams.sendto(b"x", "d"))


os.chdir(sys.argv[2])
server() if sys.argv[1] == "server" else client()
