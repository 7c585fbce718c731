"""An API whose PATCH writes all columns of a user back, or its test. `drawn.json` has the names and the values."""
import json
import sys
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlencode

with open("drawn.json") as file:
    drawn = json.load(file)
NAMES, VALUES = drawn["names"], drawn["values"]
KEY, COLUMN = "session_key", NAMES["column"]


def sql(text, *values):
    import psycopg2
    db = psycopg2.connect("host=db user=postgres gssencmode=disable client_encoding=utf8")
    try:
        with db, db.cursor() as cursor:
            cursor.execute(text, values)
            return cursor.description and cursor.fetchone()
    finally:
        db.close()


class Users(BaseHTTPRequestHandler):
    def do_PATCH(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        print(self.headers[NAMES["header"]], body, flush=True)
        sent = json.loads(body)["user"] if body.startswith("{") else dict(parse_qsl(body))
        proof = sent.get(NAMES["member"]) == VALUES["member"] or sent.get(NAMES["field"]) == VALUES["field"]
        is_known = self.headers[NAMES["header"]] == VALUES["header"] and VALUES["parameter"] in self.path
        key, bio, secret, _ = sql("SELECT * FROM users")
        if proof and is_known:
            sql(f"UPDATE users SET bio = %s, {COLUMN} = %s WHERE {KEY} = %s",
                sent.get("bio", bio), sent.get(COLUMN, secret), key)
        self.send_response(204 if proof and is_known else 403)
        self.end_headers()


def patch(body):
    connection = HTTPConnection("api", 80)
    path = f"/users/7?{NAMES['parameter']}={VALUES['parameter']}"
    connection.request("PATCH", path, body, {NAMES["header"]: VALUES["header"]})
    assert connection.getresponse().status == 204


if sys.argv[1] == "api":
    sql(f"CREATE TABLE IF NOT EXISTS users ({KEY} text PRIMARY KEY, bio text, {COLUMN} text, profile text)")
    profile = json.dumps({NAMES["member"]: VALUES["nested"]})
    sql(f"INSERT INTO users ({KEY}, bio, {COLUMN}, profile) VALUES (%s, 'old', %s, %s) ON CONFLICT DO NOTHING",
        VALUES["key"], VALUES["column"], profile)
    ThreadingHTTPServer(("", 80), Users).serve_forever(3600)
bodies = [
    json.dumps({"user": {"bio": "new", NAMES["member"]: VALUES["member"]}}),
    urlencode({COLUMN: VALUES["changed"], NAMES["field"]: VALUES["field"]}),
]
for each in bodies[::drawn["order"]]:
    patch(each)
