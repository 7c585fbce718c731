"""Copies the output of `cargo test` from standard input, and appends the duration of each test to a file.

Stable Rust does not report how long a test takes. But the test harness starts tests in the order of their names, and
starts the next one whenever one ends. So the times at which results are printed also give the times of the starts.
"""

import os
import re
import sys
import time

RESULT = re.compile(r"test (.+?)(?: - should panic)? \.\.\. (ok|FAILED|ignored)")


def durations(began: float, ends: dict[str, float], threads: int) -> dict[str, float]:
    """Returns how long each test took, given when the first tests began and when each one ended."""
    starts = [began] * threads + sorted(ends.values())
    return {name: ends[name] - start for name, start in zip(sorted(ends), starts)}


def main() -> None:
    threads = int(os.environ["RUST_TEST_THREADS"])
    began = time.monotonic()
    ends: dict[str, float] = {}
    with open(sys.argv[1], "a", encoding="utf-8") as times:
        for raw in sys.stdin.buffer:
            sys.stdout.buffer.write(raw)
            sys.stdout.buffer.flush()
            line = raw.decode(errors="replace")
            if re.fullmatch(r"running \d+ tests?\n", line):
                began, ends = time.monotonic(), {}
            elif result := RESULT.match(line):
                ends[result[1]] = time.monotonic()
            elif line.startswith("test result: "):
                times.writelines(f"{took:7.1f} s  {name}\n" for name, took in durations(began, ends, threads).items())
                times.flush()


if __name__ == "__main__":
    main()
