"""The shop's database and its queue."""
import os
from contextlib import closing

import psycopg2  # type: ignore
import redis  # type: ignore

STORE_ERRORS = (psycopg2.Error, redis.RedisError)

queue = redis.Redis.from_url(os.environ["REDIS_URL"])


def sql(statement: str, *values: object) -> list[str]:
    """Runs one statement in its own transaction, and returns the first column of its result."""
    with closing(psycopg2.connect(os.environ["DATABASE_URL"])) as db:
        db.autocommit = True
        cursor = db.cursor()
        cursor.execute(statement, values)
        return [row[0] for row in cursor] if cursor.description else []
