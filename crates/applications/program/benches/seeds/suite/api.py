"""Stores orders, and queues them for the worker."""
import flask
import psycopg2
import redis

app = flask.Flask(__name__)
db = psycopg2.connect("host=db user=postgres")
queue = redis.Redis("queue")


def sql(statement, *values):
    with db, db.cursor() as cursor:
        cursor.execute(statement, values)
        return str(cursor.fetchone()[0])


@app.post("/orders/<item>")
def create(item):
    order = sql("INSERT INTO orders (item) VALUES (%s) RETURNING id", item)
    queue.lpush("orders", order)
    return order


@app.get("/orders/<int:order>")
def read(order):
    return sql("SELECT item FROM orders WHERE id = %s", order)


@app.delete("/orders/<int:order>")
def delete(order):
    return sql("DELETE FROM orders WHERE id = %s RETURNING item", order)


app.run("0.0.0.0", 8000)
