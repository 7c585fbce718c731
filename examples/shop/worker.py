"""Takes orders from the queue, and stores them in the database."""
import json
import time

from store import STORE_ERRORS, queue, sql


def store_order(job: bytes) -> None:
    order, item = json.loads(job)
    sql("INSERT INTO orders VALUES (%s, %s) ON CONFLICT DO NOTHING", order, item)


while True:
    try:
        _, job = queue.brpop("orders", timeout=20) or (None, None)
        if job:
            store_order(job)
    except STORE_ERRORS as error:
        print("trying again after", type(error).__name__, flush=True)
        time.sleep(1)
