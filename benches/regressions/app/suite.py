"""The suites for `seedstorm test`. Each class belongs to one entry."""
import os
import threading
import time
import unittest

from version import ADDED_QUERY, ADDED_TEST, FIXED, LATER_START
from web import call


class Base(unittest.TestCase):
    request = ("store", "PUT /value")

    def setUp(self) -> None:
        self.key = int.from_bytes(os.urandom(4), "big")
        if LATER_START:
            time.sleep(0.3)
        if ADDED_QUERY:
            self.read()

    def read(self) -> str | None:
        return call("store", f"GET /value/{self.key}", 5)

    def write(self) -> None:
        host, line = self.request
        self.assertIsNotNone(call(host, f"{line}/{self.key}", 5))

    if ADDED_TEST:
        def test_added(self) -> None:
            self.write()


class Notes(Base):
    request = ("api", "PUT /note")

    def test_read_back(self) -> None:
        self.write()
        self.assertEqual(self.read(), "1")


class Uploads(Base):
    request = ("api", "PUT /upload")

    def test_upload(self) -> None:
        self.write()


class Background(Base):
    def test_background_write(self) -> None:
        """flaky-test: it sleeps instead of waiting."""
        writer = threading.Thread(target=self.write)
        writer.start()
        time.sleep(0.02)
        if FIXED:
            writer.join()
        self.assertEqual(self.read(), "1")
