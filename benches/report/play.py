#!/usr/bin/env python3
"""Measures the time from a click in `play` to the new frame, for five Raft nodes and runs of several lengths.

    benches/report/play.py PROGRAM

It needs chromium and chromedriver. Each time is the median of nine clicks, which crash a node and undo that in turn,
half a second after the last page is complete.
The cluster view is drawn first, and then the rest of the page. The baseline is `run --report` of the same scenario.
The exit code is 1 if the view takes 200 ms or more for the run of 10 s.
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from typing import Any
from urllib.request import Request, urlopen

LIMIT_MS = 200
CLICK = """
const [id, done] = arguments, root = document.documentElement;
let began;
setTimeout(() => { began = performance.now(); document.getElementById(id).click(); }, 500);
new MutationObserver((_, observer) => {
  if (root.ariaBusy === "true") return;
  observer.disconnect();
  requestAnimationFrame(() => setTimeout(() => {
    done([performance.getEntriesByName("view").at(-1).startTime - began, performance.now() - began]);
  }));
}).observe(root, { attributeFilter: ["aria-busy"] });
"""


def start(stack: ExitStack, command: list[str], before: str) -> str:
    """Starts a server, and returns the rest of the line of its output that has the words `before`."""
    process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
    stack.callback(process.terminate)
    return next(line for line in process.stdout or [] if before in line).split(before)[1].strip(".\n")


def post(address: str, body: Any, method: str = "POST") -> Any:
    with urlopen(Request(address, json.dumps(body).encode(), method=method)) as answer:
        return json.load(answer)["value"]


def measure(program: str, session: str, seconds: int) -> float:
    scenario = ["raft/play", "--set", f"run_for={seconds}s", "--set", f"workload.ops={10 * seconds}"]
    with ExitStack() as stack:
        address = start(stack, [program, "play", "--no-open", *scenario], "play at ")
        post(f"{session}/url", {"url": f"{address}#t={seconds // 2}s"})
        while not post(f"{session}/execute/sync", {"script": "return !!document.querySelector('.moves')", "args": []}):
            time.sleep(0.05)
        buttons = (["power-0", "undo"] * 5)[:9]
        times = [post(f"{session}/execute/async", {"script": CLICK, "args": [it]}) for it in buttons]
        click, whole = map(statistics.median, zip(*times))
    with tempfile.TemporaryDirectory() as folder:
        began = time.monotonic()
        subprocess.run([program, "run", *scenario, "--report", "run.html"], cwd=folder, capture_output=True, check=True)
        report = (time.monotonic() - began) * 1000
    print(f"| {seconds} s | {click:.0f} ms | {whole:.0f} ms | {report:.0f} ms | {click / report:.2f} |", flush=True)
    return float(click)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with ExitStack() as stack:
        driver = f"http://127.0.0.1:{start(stack, ['chromedriver', '--port=0'], 'successfully on port ')}/session"
        options = {"args": ["--headless", "--no-sandbox", "--disable-gpu", "--window-size=1400,1000"]}
        made = post(driver, {"capabilities": {"alwaysMatch": {"goog:chromeOptions": options}}})
        session = f"{driver}/{made['sessionId']}"
        stack.callback(post, session, {}, "DELETE")
        print("| run | cluster view | whole page | `run --report` | view / report |\n|---|--:|--:|--:|--:|")
        times = [measure(os.path.abspath(sys.argv[1]), session, seconds) for seconds in (10, 20, 40)]
    sys.exit(times[0] >= LIMIT_MS)


if __name__ == "__main__":
    main()
