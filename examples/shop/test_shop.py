"""Ordinary integration tests, which expect the services to be up."""
import random
import time
import unittest
from contextlib import closing
from http.client import HTTPConnection


def request(method, path, body=None):
    with closing(HTTPConnection("api", 8000)) as api:
        api.request(method, path, body)
        response = api.getresponse()
        return response.status, response.read().decode()


def wait_for(path):
    """Reads a resource that the worker creates, and gives it five seconds to do so."""
    for _ in range(5):
        time.sleep(1)
        status, body = request("GET", path)
        if status != 404:
            break
    return status, body


class Shop(unittest.TestCase):
    def test_an_order_is_stored(self):
        path = f"/orders/{random.randrange(1, 10**9)}"
        self.assertEqual(request("PUT", path, "teapot"), (202, ""))
        self.assertEqual(wait_for(path), (200, "teapot"))

    def test_an_unknown_order_is_not_found(self):
        self.assertEqual(request("GET", "/orders/0"), (404, ""))
