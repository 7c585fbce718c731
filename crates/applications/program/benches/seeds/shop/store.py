"""The shop's database and its queue."""
import os
from contextlib import closing

import psycopg2  # type: ignore
import redis  # type: ignore

queue = redis.Redis.from_url(os.environ["REDIS_URL"])


def sql(statement: str, *values: int) -> list[int]:
    """Runs one statement in its own transaction, and returns the first column of its result."""
    with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db, db, db.cursor() as cursor:
        cursor.execute(statement, values)
        return [row[0] for row in cursor] if cursor.description else []
