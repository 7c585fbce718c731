"""The shop's database and its queue."""
import os
import time
from contextlib import closing, suppress
from typing import Any

import psycopg2  # type: ignore
import redis  # type: ignore

STORE_ERRORS = (psycopg2.Error, redis.RedisError)

queue = redis.Redis.from_url(os.environ["REDIS_URL"])


def connect() -> Any:
    """Connects to the database. If that fails, it tries again once a second, DB_RETRIES times."""
    for _ in range(int(os.environ["DB_RETRIES"])):
        with suppress(psycopg2.OperationalError):
            return psycopg2.connect(os.environ["DATABASE_URL"])
        time.sleep(1)
    return psycopg2.connect(os.environ["DATABASE_URL"])


def sql(statement: str, *values: object) -> list[str]:
    """Runs one statement in its own transaction, and returns the first column of its result."""
    with closing(connect()) as db:
        db.autocommit = True
        cursor = db.cursor()
        cursor.execute(statement, values)
        return [row[0] for row in cursor] if cursor.description else []
