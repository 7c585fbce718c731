"""Ships the orders in the queue. After an error it exits, and Compose restarts it."""
from store import queue, sql

while True:
    # An order stays in the list `working` until it is shipped, so that a crash cannot lose it.
    job = queue.lindex("working", 0) or queue.brpoplpush("orders", "working", timeout=1)
    if job:
        sql("UPDATE orders SET shipped = true WHERE id = %s", int(job))
        queue.lrem("working", 1, job)
        print("shipped order", int(job), flush=True)
    else:
        for order in sql("SELECT id FROM orders WHERE NOT shipped"):
            queue.lpush("orders", order)
