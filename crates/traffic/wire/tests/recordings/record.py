"""Records the traffic of real clients with real servers, and what each client says that it sent and received.

Usage: record.py postgres|mariadb|mysql|redis|http|grpc ...

Each server runs in a temporary directory and listens on loopback. A session gives two files in this directory:
NAME.bin has the traffic, each piece as a side (0 for the client), a 32-bit big-endian length and the bytes.
NAME.json has the expected exchanges. Their values come from the client, never from the decoders.

It needs initdb, postgres, mariadbd, redis-server, redis-cli, nginx and curl on the PATH, and the Python packages that
it imports. For `mysql`, set MYSQLD to the path of MySQL's server. Run as root, it starts the servers as `nobody`.
"""

import asyncio
import contextlib
import datetime
import decimal
import http.client
import json
import multiprocessing
import os
import select
import socket
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import asyncpg
import grpc
import mariadb
import mysql.connector
import psycopg
import pymysql
import redis

HOST = "127.0.0.1"
USER = "nobody" if os.getuid() == 0 else None
PASSWORD = "hunter2"
MOMENT = datetime.datetime(2024, 2, 29, 12, 34, 56, 789012)
Json = dict[str, Any]
Session = Callable[[int], Iterator[Json]]


def typed(value: Any) -> Any:
    """Converts a client's value to the JSON form that the tests give to decoded values."""
    if isinstance(value, (list, tuple, asyncpg.Record)):
        return [typed(item) for item in value]
    if isinstance(value, (float, decimal.Decimal)):
        return {"decimal": format(value, "f") if isinstance(value, decimal.Decimal) else str(value)}
    if isinstance(value, (bytes, bytearray)):
        return {"bytes": value.hex()}
    if isinstance(value, (datetime.date, datetime.timedelta, uuid.UUID)):
        return str(value).replace("+00:00", "+00")
    return value


def operation(target: str, parameters: Sequence[Any] = ()) -> Json:
    return {"target": target, "parameters": typed(parameters)}


def rows(found: Sequence[Any]) -> Json:
    return {"error": None, "row_count": len(found), "rows": typed(found[:10])}


def exchange(target: str, parameters: Sequence[Any], *outcomes: Json, **more: Any) -> Json:
    return {"operations": [operation(target, parameters)], "outcomes": list(outcomes), **more}


def free_port() -> int:
    with socket.create_server((HOST, 0)) as listener:
        return int(listener.getsockname()[1])


def forward(listener: socket.socket, port: int, path: Path) -> None:
    """Forwards one connection until a side closes it."""
    with listener.accept()[0] as client, socket.create_connection((HOST, port)) as server:
        sides = [client, server]
        with contextlib.suppress(ConnectionError), path.open("wb", buffering=0) as file:
            while True:
                sender = select.select(sides, [], [])[0][0]
                data, side = sender.recv(1 << 16), sides.index(sender)
                if not data:
                    return
                file.write(bytes([side]) + len(data).to_bytes(4, "big") + data)
                sides[1 - side].sendall(data)


def record(name: str, port: int, session: Session) -> None:
    path = Path(__file__).with_name(f"{name}.bin")
    with socket.create_server((HOST, 0)) as listener:
        # A thread would not do: some clients hold Python's global lock while they wait.
        proxy = multiprocessing.Process(target=forward, args=(listener, port, path), daemon=True)
        proxy.start()
        expected = [json.dumps(item, ensure_ascii=False) for item in session(listener.getsockname()[1])]
        proxy.join(5)
    path.with_suffix(".json").write_text("[\n" + ",\n".join(expected) + "\n]\n")


def prepare(command: str) -> None:
    subprocess.run(command.split(), check=True, user=USER, cwd="/", stdout=subprocess.DEVNULL)


@contextlib.contextmanager
def server(command: str, port: int) -> Iterator[None]:
    process = subprocess.Popen(command.split(), user=USER, cwd="/", stdout=subprocess.DEVNULL)
    try:
        while process.poll() is None:
            with contextlib.suppress(ConnectionError), socket.create_connection((HOST, port)):
                break
            time.sleep(0.2)
        # PostgreSQL listens before it accepts logins.
        time.sleep(1)
        yield
    finally:
        process.terminate()
        process.wait()


POSTGRES_VALUES = [
    ("int2", -7), ("int4", 12345), ("int8", -(2**62)), ("bool", True), ("float4", 1.5), ("float8", -0.1),
    ("text", "grüß"), ("bytea", b"\x00\xff09"), ("int4", None), ("date", datetime.date(1999, 12, 31)),
    ("timestamp", MOMENT), ("timestamptz", MOMENT.replace(tzinfo=datetime.timezone.utc)),
    ("uuid", uuid.UUID(int=7**45)),
    *[("numeric", decimal.Decimal(text)) for text in ["19.99", "0", "-0.00001230", "100000000", "12345.6789", "NaN"]],
]
POSTGRES_SELECT = "SELECT " + ", ".join(f"${n}::{name}" for n, (name, _) in enumerate(POSTGRES_VALUES, 1))


def with_asyncpg(port: int) -> Iterator[Json]:
    run = asyncio.new_event_loop().run_until_complete
    db = run(asyncpg.connect(host=HOST, port=port, user="postgres"))
    values = [value for _, value in POSTGRES_VALUES]
    # The second execution uses the cached statement, without a description of its types.
    for _ in range(2):
        yield exchange(POSTGRES_SELECT, values, rows([run(db.fetchrow(POSTGRES_SELECT, *values))]))
    query = "SELECT $1::jsonb, n FROM generate_series(1, 25) n"
    yield exchange(query, ['{"a": 1}'], rows(run(db.fetch(query, '{"a": 1}'))))
    run(db.execute("CREATE TEMP TABLE t (a int PRIMARY KEY)"))
    run(db.copy_records_to_table("t", records=[(1,), (2,)]))
    insert = "INSERT INTO t VALUES ($1)"
    try:
        run(db.executemany(insert, [(3,), (1,), (4,)]))
    except asyncpg.PostgresError as error:
        outcomes = [{"error": None}, {"error": error.sqlstate, "message": error.message}]
        yield {"operations": [operation(insert, [n]) for n in (3, 1, 4)], "outcomes": outcomes}
    yield exchange("DELETE FROM t WHERE a > $1", [0], {"message": run(db.execute("DELETE FROM t WHERE a > $1", 0))})
    run(db.close())


def with_psycopg(port: int) -> Iterator[Json]:
    db = psycopg.connect(host=HOST, port=port, user="postgres", autocommit=True, cursor_factory=psycopg.RawCursor)

    def outcome(cursor: Any) -> Json:
        found = rows(cursor.fetchall()) if cursor.description else {}
        count = {"affected_rows": cursor.rowcount} if not cursor.description and cursor.rowcount >= 0 else {}
        return {"message": cursor.statusmessage, **found, **count}

    def execute(query: str, parameters: Sequence[Any] = (), **options: Any) -> Json:
        try:
            cursor = db.execute(query, parameters or None, **options)
            outcomes = [outcome(cursor)]
            while cursor.nextset():
                outcomes.append(outcome(cursor))
        except psycopg.Error as error:
            outcomes = [{"error": error.sqlstate, "message": error.diag.message_primary}]
        state = {"IDLE": "Idle", "INTRANS": "Open", "INERROR": "Failed"}[db.info.transaction_status.name]
        return exchange(query, parameters, *outcomes, transaction=state)

    yield execute("SELECT $1", [12345])
    yield execute(POSTGRES_SELECT, [value for _, value in POSTGRES_VALUES], binary=True)
    yield execute("CREATE TEMP TABLE t (a int PRIMARY KEY); SELECT 1.50, true, NULL; INSERT INTO t VALUES (1), (2)")
    # COPY in the extended protocol: once with good data, and once with data that the server refuses.
    for data in (b"3\n", b"three\n"):
        db.pgconn.exec_params(b"COPY t FROM STDIN", [])
        db.pgconn.put_copy_data(data)
        db.pgconn.put_copy_end()
        while result := db.pgconn.get_result():
            state = (result.error_field(psycopg.pq.DiagnosticField.SQLSTATE) or b"").decode()
            yield exchange("COPY t FROM STDIN", [], {"error": state or None, "affected_rows": result.command_tuples})
        yield execute("SELECT 'A'")
        yield execute("SELECT 'B'")
    cursor = db.cursor()
    with cursor.copy("COPY t TO STDOUT") as copy:
        count = len(list(copy.rows()))
    yield exchange("COPY t TO STDOUT", [], {"row_count": count, "affected_rows": None})
    for query in ("BEGIN", "UPDATE t SET a = a + 10", "SELECT 1 / 0", "COMMIT", "LISTEN news", "NOTIFY news, 'hello'"):
        yield execute(query)
    # Each statement of a pipeline replaces the unnamed statement before the rows of the previous one have arrived.
    queries = ["SELECT $1::int4", "SELECT $1 / 2::float4", "SELECT 1 / ($1 - 5)", "SELECT $1::text"]
    cursors = [db.cursor(binary=True) for _ in queries]
    try:
        with db.pipeline():
            for cursor, query in zip(cursors, queries):
                cursor.execute(query, [5])
    except psycopg.Error as error:
        outcomes = [outcome(cursors[0]), outcome(cursors[1]), {"error": error.sqlstate}]
        yield {"operations": [operation(query, [5]) for query in queries], "outcomes": outcomes}
    for number in (1, 70000):
        yield execute("SELECT $1::int8 + 1", [number], prepare=True, binary=True)
    db.close()


def record_postgres(directory: Path, port: int) -> None:
    prepare(f"initdb -N -A trust -E UTF8 -U postgres {directory}/data")
    with server(f"postgres -D {directory}/data -k {directory} -h {HOST} -p {port} -c timezone=UTC", port):
        record("postgres-asyncpg", port, with_asyncpg)
        record("postgres-psycopg", port, with_psycopg)


MYSQL_VALUES = [
    ("tinyint", -7), ("int", 12345), ("bigint unsigned", 2**63 + 1), ("double", -0.1), ("float", 1.5),
    ("decimal(6, 2)", decimal.Decimal("19.99")), ("varchar(9)", "grüß"), ("int", None), ("date", MOMENT.date()),
    ("datetime(6)", MOMENT), ("time", datetime.timedelta(hours=12, seconds=5)),
]
MYSQL_TABLE = ", ".join(f"c{n} {name}" for n, (name, _) in enumerate(MYSQL_VALUES))


def mysql_outcomes(cursor: Any, query: str, *parameters: Any) -> list[Json]:
    try:
        cursor.execute(query, *parameters)
    except (pymysql.Error, mysql.connector.Error, mariadb.Error) as error:
        return [{"error": getattr(error, "errno", error.args[0])}]
    outcomes = []
    while True:
        outcomes.append(rows(cursor.fetchall()) if cursor.description else {"affected_rows": cursor.rowcount})
        if not query.startswith(("CALL", "DO")) or not cursor.nextset():
            return outcomes


def with_pymysql(port: int) -> Iterator[Json]:
    flags = pymysql.constants.CLIENT.MULTI_STATEMENTS
    db = pymysql.connect(
        host=HOST, port=port, user="root", autocommit=True, local_infile=True, client_flag=flags, ssl_disabled=True
    )
    cursor = db.cursor()
    with tempfile.NamedTemporaryFile("w", prefix="rows") as file:
        print("1\n2\n3", file=file, flush=True)
        for query in [
            "CREATE DATABASE shop", "USE shop", f"CREATE TABLE t ({MYSQL_TABLE})", "BEGIN",
            cursor.mogrify("INSERT INTO t VALUES %s", [tuple(value for _, value in MYSQL_VALUES)]),
            "SELECT *, x'00ff', '' FROM t", "COMMIT", "DO 1; SELECT 1, 2; SELECT 3 FROM t WHERE false; DELETE FROM t",
            f"LOAD DATA LOCAL INFILE '{file.name}' INTO TABLE t (c1)", "SELECT missing",
            "CREATE PROCEDURE p() BEGIN SELECT 1; SELECT 'two', 2; END", "CALL p()", "SELECT a.c1 FROM t a, t b, t c",
        ]:
            expected = exchange(query, [], *mysql_outcomes(cursor, query))
            # PyMySQL updates the status only from OK packets.
            if "affected_rows" in expected["outcomes"][-1]:
                expected["transaction"] = "Open" if getattr(db, "server_status") & 1 else "Idle"
            yield expected
    db.close()


def with_prepared_statements(db: Any, new_cursor: Callable[[], Any]) -> Iterator[Json]:
    values = [value for _, value in MYSQL_VALUES]
    db.cursor().execute(f"CREATE TEMPORARY TABLE u ({MYSQL_TABLE})")
    statements: list[tuple[str, list[list[Any]]]] = [
        (f"INSERT INTO u VALUES ({', '.join('?' * len(values))})", [values, values]),
        ("SELECT *, x'00ff' FROM u WHERE c1 > ?", [[0], [-300], [70000]]),
        ("INSERT INTO u (c0) VALUES (?)", [[1], [1000]]),
    ]
    for query, parameter_lists in statements:
        cursor = new_cursor()
        for parameters in parameter_lists:
            yield exchange(query, parameters, *mysql_outcomes(cursor, query, tuple(parameters)))
        cursor.close()
    yield exchange("SELECT 'A'", [], *mysql_outcomes(db.cursor(), "SELECT 'A'"))
    db.close()


def with_mysql_connector(port: int) -> Iterator[Json]:
    db = mysql.connector.connect(
        host=HOST, port=port, user="root", database="shop", ssl_disabled=True, collation="utf8mb4_general_ci"
    )
    return with_prepared_statements(db, lambda: db.cursor(prepared=True))


def with_mariadb_connector(port: int) -> Iterator[Json]:
    db = mariadb.connect(host=HOST, port=port, user="root", database="shop")
    return with_prepared_statements(db, lambda: db.cursor(binary=True))


def record_mariadb(directory: Path, port: int) -> None:
    options = f"--no-defaults --datadir={directory}/data --innodb-log-file-size=4M --character-set-server=utf8mb4"
    prepare(f"mariadb-install-db {options} --auth-root-authentication-method=normal")
    with server(f"mariadbd {options} --socket={directory}/socket --bind-address={HOST} --port={port}", port):
        record("mariadb-pymysql", port, with_pymysql)
        record("mariadb-mysql-connector", port, with_mysql_connector)
        record("mariadb-mariadb-connector", port, with_mariadb_connector)


def record_mysql(directory: Path, port: int) -> None:
    command = f"{os.environ['MYSQLD']} --no-defaults --datadir={directory}/data --mysqlx=0 --local-infile"
    prepare(f"{command} --initialize-insecure")
    with server(f"{command} --socket={directory}/socket --bind-address={HOST} --port={port}", port):
        record("mysql-pymysql", port, with_pymysql)
        record("mysql-mysql-connector", port, with_mysql_connector)


REDIS_COMMANDS = [
    "FLUSHALL", "SET k 7", "INCR k", "GET missing", "RPUSH l message b c", "LRANGE l 0 -1", "INCR l", "HSET h f v",
    "HGETALL h", "ZADD z 1.5 m", "ZSCORE z m", "MULTI", "INCR k", "GET k", "EXEC", "MULTI", "INCR", "EXEC", "GET k",
]


def flattened(reply: Any) -> list[Any]:
    if isinstance(reply, dict):
        reply = [list(pair) for pair in reply.items()]
    return [leaf for item in reply for leaf in flattened(item)] if isinstance(reply, list) else [typed(reply)]


def redis_exchange(command: str, outcome: Json) -> Json:
    return {"operations": [{"parameters": command.split()}], "outcomes": [outcome]}


def with_redis_py(port: int, protocol: int) -> Iterator[Json]:
    db = redis.Connection(host=HOST, port=port, password=PASSWORD, protocol=protocol, decode_responses=True)

    def read(**options: Any) -> Json:
        try:
            return {"error": None, "rows": [flattened(db.read_response(**options))]}
        except redis.ResponseError:
            return {"is_error": True}

    db.send_packed_command(db.pack_commands([command.split() for command in REDIS_COMMANDS]))
    for command in REDIS_COMMANDS:
        yield redis_exchange(command, read())
    if protocol == 2:
        for command in ("SUBSCRIBE a b", "UNSUBSCRIBE"):
            db.send_command(*command.split())
            yield redis_exchange(command, [read(), read()][0])
        db.send_command("LRANGE", "l", 0, -1)
        yield redis_exchange("LRANGE l 0 -1", read())
    db.disconnect()


def with_redis_cli(port: int) -> Iterator[Json]:
    command = f"redis-cli -h {HOST} -p {port} -2 --json --no-auth-warning -a {PASSWORD}".split()
    output = subprocess.run(command, input="\n".join(REDIS_COMMANDS), text=True, check=True, capture_output=True).stdout
    for sent, line in zip(REDIS_COMMANDS, output.splitlines(), strict=True):
        if line.startswith("error:"):
            code, message = json.loads(line.removeprefix("error:")).split(" ", 1)
            yield redis_exchange(sent, {"error": code, "message": message})
        else:
            yield redis_exchange(sent, {"rows": [flattened(json.loads(line))]})


def record_redis(directory: Path, port: int) -> None:
    # Without this option, redis-cli would fetch the documentation of all commands into the recording.
    options = f"--dir {directory} --requirepass {PASSWORD} --rename-command COMMAND HIDDEN"
    with server(f"redis-server --bind {HOST} --port {port} {options}", port):
        record("redis-py-resp2", port, lambda proxy: with_redis_py(proxy, 2))
        record("redis-py-resp3", port, lambda proxy: with_redis_py(proxy, 3))
        record("redis-cli", port, with_redis_cli)


NGINX = """daemon off; pid {0}/pid; error_log stderr; events {{}}
http {{
    access_log off; root {0};
    client_body_temp_path {0}/t; proxy_temp_path {0}/t;
    fastcgi_temp_path {0}/t; uwsgi_temp_path {0}/t; scgi_temp_path {0}/t;
    server {{
        listen {1}:{2}; listen {1}:{3} http2; dav_methods PUT DELETE;
        location /chunked {{ ssi on; ssi_types *; return 200 'one <!--# echo var="uri" --> two'; }}
        location /busy {{ return 503 later; }}
    }}
}}"""
HTTP_REQUESTS: list[tuple[str, str, str, dict[str, str]]] = [
    ("PUT", "/note", "hello", {"Expect": "100-continue"}), ("HEAD", "/note", "", {}), ("GET", "/note?a=1", "", {}),
    ("GET", "/note", "", {"If-None-Match": "*"}), ("GET", "/chunked", "", {}), ("GET", "/busy", "", {}),
    ("PUT", "/note", "in chunks", {"Transfer-Encoding": "chunked"}), ("DELETE", "/note", "", {}),
]


def http_exchange(method: str, path: str, body: str, status: int, received: str) -> Json:
    sent = {"verb": method, "target": path, "body": body}
    return {"operations": [sent], "outcomes": [{"status": status, "body": received}]}


def with_curl(port: int) -> Iterator[Json]:
    command = ["curl"]
    for method, path, body, headers in HTTP_REQUESTS:
        command += ["-s", "--noproxy", "*", "-w", "|%{http_code}\n", f"http://{HOST}:{port}{path}"]
        command += ["-I", "-o", os.devnull] if method == "HEAD" else ["-X", method]
        command += [f"-H{name}: {value}" for name, value in headers.items()]
        command += ["-d", body, "--next"] if body else ["--next"]
    lines = subprocess.check_output(command[:-1], text=True).splitlines()
    for (method, path, body, _), line in zip(HTTP_REQUESTS, lines, strict=True):
        received, status = line.split("|")
        yield http_exchange(method, path, body, int(status), received)


def with_curl_http2(port: int) -> Iterator[Json]:
    command = f"curl -s --noproxy * --http2-prior-knowledge -w |%{{http_code}} -d hello http://{HOST}:{port}/chunked"
    received, status = subprocess.check_output(command.split(), text=True).split("|")
    yield http_exchange("POST", "/chunked", "hello", int(status), received)


def with_http_client(port: int) -> Iterator[Json]:
    """Sends all requests before it reads the first response."""
    with socket.create_connection((HOST, port)) as connection:
        for method, path, body, headers in HTTP_REQUESTS:
            client = http.client.HTTPConnection(HOST, port)
            client.sock = connection
            client.request(method, path, body or None, headers, encode_chunked="Transfer-Encoding" in headers)
        for method, path, body, _ in HTTP_REQUESTS:
            response = http.client.HTTPResponse(connection, method=method)
            # A buffer would swallow the start of the next response.
            setattr(response, "fp", connection.makefile("rb", buffering=0))
            response.begin()
            yield http_exchange(method, path, body, response.status, response.read().decode())


def record_http(directory: Path, port: int) -> None:
    http2_port = free_port()
    (directory / "nginx.conf").write_text(NGINX.format(directory, HOST, port, http2_port))
    with server(f"nginx -e stderr -c {directory}/nginx.conf", port):
        record("http1-curl", port, with_curl)
        record("http1-python-pipelined", port, with_http_client)
        record("http2-curl", http2_port, with_curl_http2)


def with_grpcio(port: int) -> Iterator[Json]:
    with grpc.insecure_channel(f"{HOST}:{port}", [("grpc.enable_http_proxy", 0)]) as channel:
        for method, key in [("/kv/Get", b"found"), ("/kv/Get", b"lost"), ("/kv/Other", b""), ("/kv/Get", b"found")]:
            call = channel.unary_unary(method).future(key)
            outcome = {"status": call.code().value[0], "message": call.details() or ""}
            yield {"operations": [{"verb": "gRPC", "target": method}], "outcomes": [outcome]}


def record_grpc(_directory: Path, port: int) -> None:
    def get(key: bytes, context: Any) -> bytes:
        if key == b"lost":
            context.abort(grpc.StatusCode.NOT_FOUND, "100% gone: grüß")
        return b"value"

    handler = grpc.method_handlers_generic_handler("kv", {"Get": grpc.unary_unary_rpc_method_handler(get)})
    service = grpc.server(ThreadPoolExecutor(1), [handler])
    service.add_insecure_port(f"{HOST}:{port}")
    service.start()
    record("http2-grpcio", port, with_grpcio)
    service.stop(0).wait()


if __name__ == "__main__":
    recorders = {
        "postgres": record_postgres, "mariadb": record_mariadb, "mysql": record_mysql, "redis": record_redis,
        "http": record_http, "grpc": record_grpc,
    }
    for argument in sys.argv[1:]:
        with tempfile.TemporaryDirectory() as temporary:
            os.chmod(temporary, 0o777)
            recorders[argument](Path(temporary), free_port())
