"""Sends a PUT with a new key to each resource on the command line, and expects success."""
import os
import sys

from web import call

for resource in sys.argv[1:]:
    status = call("api", f"PUT /{resource}/{int.from_bytes(os.urandom(4), 'big')}")
    assert status < 300, status
