"""Remembers keys."""
from web import serve

keys = {"1"}
serve({"put_keys": lambda key: keys.add(key) or 200, "get_keys": lambda key: 200 if key in keys else 404})
