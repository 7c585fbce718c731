import unittest
import uuid
from urllib.request import Request, urlopen


class Notes(unittest.TestCase):
    def test_store(self):
        url = f"http://localhost:8000/notes/{uuid.uuid4()}"
        self.assertEqual(urlopen(Request(url, b"milk", method="PUT")).status, 200)
