"""An API or its test, depending on the first argument. The test uses the resources that follow it."""
import json
import sys

from web import call, serve

FLAGS = ["red", "green", "blue", "pink", "grey"]
TABLES = [
    f"flags (id int PRIMARY KEY, {', '.join(f'{name} int DEFAULT 0' for name in FLAGS)}, topic text)",
    "notes (id int PRIMARY KEY, title text DEFAULT 'draft', price int DEFAULT 5)",
    "batches (id serial PRIMARY KEY, issued_at timestamp DEFAULT now())",
    "shadows (id int, title text, price int, batch int, closed_in int, PRIMARY KEY (id, batch))",
    "diary (what text)",
    "invoices (id int PRIMARY KEY, is_paid bool DEFAULT false)",
    "payout_log (invoice int, amount int)",
    "members (id serial PRIMARY KEY, name text)",
    "badges (id serial PRIMARY KEY, member_id int)",
]


def sql(*statements, ignores_commit=False):
    """Runs one transaction, and returns the rows of its last statement."""
    import psycopg2
    db = psycopg2.connect("host=db user=postgres gssencmode=disable")
    try:
        cursor = db.cursor()
        for statement in statements:
            cursor.execute(statement)
        rows = cursor.description and cursor.fetchall()
        try:
            db.commit()
        except psycopg2.Error:
            if not ignores_commit:
                raise
        return rows
    finally:
        db.close()


def setter(name):
    return lambda key: sql(f"UPDATE flags SET {name} = 1 WHERE id = {key}", ignores_commit=True) or 200


def put_topics(key):
    try:
        sql(f"UPDATE flags SET topic = 'tea' WHERE id = {key}")
    except Exception:
        pass
    return 200


def get_flags(key):
    return 200, json.dumps(sql(f"SELECT * FROM flags WHERE id = {key}")).encode()


def put_notes(key):
    """Harmless: two requests at once leave two versions, and two lines in a log."""
    if sql(f"SELECT title FROM notes WHERE id = {key}") == [("plan",)]:
        return 409
    sql("INSERT INTO batches DEFAULT VALUES", f"UPDATE notes SET title = 'plan' WHERE id = {key}",
        f"UPDATE shadows SET closed_in = lastval() WHERE id = {key} AND closed_in IS NULL",
        f"INSERT INTO shadows SELECT *, lastval() FROM notes WHERE id = {key}", "INSERT INTO diary VALUES ('renamed')")
    return 200


def put_invoices(key):
    """Two requests at once pay twice, which no GET shows."""
    if sql(f"SELECT is_paid FROM invoices WHERE id = {key}") == [(False,)]:
        sql(f"UPDATE invoices SET is_paid = true WHERE id = {key}", f"INSERT INTO payout_log VALUES ({key}, 30)")
    return 200


def put_members(key):
    """No unique index backs the check."""
    if sql(f"SELECT EXISTS (SELECT 1 FROM members WHERE name = '{key}')") == [(False,)]:
        sql(f"WITH new AS (INSERT INTO members (name) VALUES ('{key}') RETURNING id) "
            "INSERT INTO badges (member_id) SELECT id FROM new")
    return 200


def get_members(_):
    return 200, json.dumps(sql("SELECT count(*) FROM members, badges")).encode()


if sys.argv[1] == "api":
    sql(*(f"CREATE TABLE IF NOT EXISTS {table}" for table in TABLES))
    sql(*(f"INSERT INTO {table} VALUES (7) ON CONFLICT DO NOTHING" for table in ["flags", "notes", "invoices"]))
    sql("INSERT INTO shadows VALUES (7, 'draft', 5, 0) ON CONFLICT DO NOTHING")
    serve(globals() | {f"put_{name}": setter(name) for name in FLAGS})
for resource in sys.argv[2:]:
    assert call("api", f"PUT /{resource}/7") in (200, 409)
call("api", "GET /flags/7")
call("api", "GET /members/7")
