"""Queues a job as an in-process test does. Unless FIXED is set, it pushes again after an error."""
from web import FIXED, connect

for attempt in range(1 if FIXED else 2):
    try:
        queue = connect("queue", 6379, 5)
        queue.send(b"*3\r\n$5\r\nRPUSH\r\n$4\r\njobs\r\n$1\r\n7\r\n")
        queue.recv(99)
        break
    except OSError:
        pass
