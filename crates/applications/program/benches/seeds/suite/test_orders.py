"""$TESTS tests of three requests each."""
import os
from urllib.request import Request, urlopen

import pytest


def send(method, name):
    with urlopen(Request(f"http://api:8000/orders/{name}", method=method)) as response:
        return response.read().decode()


@pytest.mark.parametrize("item", [f"book-{number}" for number in range(int(os.environ["TESTS"]))])
def test_an_order_is_stored(item):
    order = send("POST", item)
    assert send("GET", order) == item
    assert send("DELETE", order) == item
