"""The workload of the benchmark. It ignores failed requests, so it passes under the default faults of `gate`."""
import contextlib
import time
import unittest
import urllib.request

from store import sql


class Shop(unittest.TestCase):
    def test_every_stored_order_is_shipped(self):
        for order in range(1, 11):
            with contextlib.suppress(OSError):
                urllib.request.urlopen(f"http://api:8000/{order}", data=b"", timeout=2)
            time.sleep(0.5)
        time.sleep(15)
        self.assertTrue(sql("SELECT id FROM orders WHERE shipped"), "no order was shipped")
        self.assertEqual(sql("SELECT id FROM orders WHERE NOT shipped"), [], "these orders are lost")
