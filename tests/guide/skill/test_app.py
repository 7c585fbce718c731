import uuid
from urllib.request import Request, urlopen


def test_store():
    url = f"http://localhost:8000/notes/{uuid.uuid4()}"
    assert urlopen(Request(url, b"milk", method="PUT")).status == 200
