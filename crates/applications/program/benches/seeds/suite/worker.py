"""Ships the orders in the queue."""
import psycopg2
import redis

db = psycopg2.connect("host=db user=postgres")
queue = redis.Redis("queue")

while True:
    _, order = queue.brpop("orders")
    with db, db.cursor() as cursor:
        cursor.execute("UPDATE orders SET shipped = true WHERE id = %s", [int(order)])
