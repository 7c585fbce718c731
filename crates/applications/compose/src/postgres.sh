#!/bin/sh
# Starts an installed PostgreSQL in seedstorm, and creates the database at the first start. It reads PGDATA,
# POSTGRES_USER, POSTGRES_DB, POSTGRES_INITDB_ARGS and /docker-entrypoint-initdb.d. It accepts every password.
set -e
for bin in /usr/lib/postgresql/*/bin /usr/pgsql-*/bin; do PATH=$bin:$PATH; done
export PGDATA="${PGDATA:-/var/lib/postgresql/data}" POSTGRES_USER="${POSTGRES_USER:-postgres}"
export POSTGRES_DB="${POSTGRES_DB:-$POSTGRES_USER}"
mkdir -p /var/run/postgresql

run_init_files() {
    # This server has its own socket, so that no health check finds it.
    export PGHOST=/tmp PGUSER="$POSTGRES_USER" PGDATABASE="$POSTGRES_DB"
    pg_ctl start --wait --options="-c listen_addresses= -c unix_socket_directories=/tmp"
    for file in /docker-entrypoint-initdb.d/*; do
        case $file in
            *.sh) bash -e "$file" ;;
            *.sql) psql --set ON_ERROR_STOP=1 --file "$file" ;;
            *.sql.gz) gzip --decompress --stdout "$file" | psql --set ON_ERROR_STOP=1 ;;
        esac
    done
    pg_ctl stop --wait
    unset PGHOST PGUSER PGDATABASE
}

if [ ! -e "$PGDATA/PG_VERSION" ]; then
    # Small segments and buffers make each run faster.
    eval 'initdb --username="$POSTGRES_USER" --auth=trust --encoding=UTF8 --wal-segsize=1 --no-sync' "$POSTGRES_INITDB_ARGS"
    echo "shared_buffers = 8MB" >>"$PGDATA/postgresql.conf"
    echo "host all all all trust" >>"$PGDATA/pg_hba.conf"
    [ "$POSTGRES_DB" = postgres ] || echo "CREATE DATABASE \"$POSTGRES_DB\"" | postgres --single postgres
    [ ! -d /docker-entrypoint-initdb.d ] || run_init_files
    sync
fi
rm -f "$PGDATA/postmaster.pid" /var/run/postgresql/.s.*
exec postgres -c listen_addresses='*' "$@"
