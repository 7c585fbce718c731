"""Two tests that run at the same time, and report as those of `go test -v` do."""
import _thread
import os
import time

from web import call

key, results = int.from_bytes(os.urandom(4), "big"), []


def run(name, *requests):
    os.write(1, f"=== RUN   {name}\n".encode())
    worst = max(time.sleep(0.1) or call("api", request) for request in requests)
    result = "--- PASS" if worst == 200 else f"    a_test.go:1: got {worst}\n--- FAIL"
    os.write(1, f"=== NAME  {name}\n{result}: {name} (0.00s)\n".encode())
    results.append(worst)


_thread.start_new_thread(run, ("TestAlerts", "GET /alerts", "GET /alerts", "GET /alerts", "GET /alerts"))
run("TestNotes", f"PUT /notes/{key}", f"GET /notes/{key}", f"GET /notes/{key}")
while len(results) < 2:
    time.sleep(0.1)
os._exit(results != [200, 200])
