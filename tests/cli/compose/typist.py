"""Runs the command in its arguments on a terminal, and types into the shell that it starts."""

import fcntl
import os
import pty
import signal
import struct
import sys
import termios

signal.alarm(300)
child, terminal = pty.fork()
if child == 0:
    os.execv(sys.argv[1], sys.argv[1:])


def type_until(keys: bytes, expected: bytes) -> None:
    os.write(terminal, keys)
    seen = b""
    while expected not in seen:
        seen += os.read(terminal, 4096)


type_until(b"", b"$ ")
type_until(b"ty\x01t\r", b"/dev/pts/")
fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 31, 101, 0, 0))
type_until(b"until stty size | grep 31; do sleep 1; done\r", b"31 101")
type_until(b"seq 20000\r", b"19999")
type_until(b"sh -c 'echo $((6 * 7))th; exec sleep 99999'\r", b"42th")
type_until(b"\x03", b"$ ")
type_until(b"exit\r", b"exit")
print("code", os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
print("restored", bool(termios.tcgetattr(terminal)[3] & termios.ICANON))
