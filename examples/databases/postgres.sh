#!/bin/sh
# Starts Debian's PostgreSQL: postgres.sh PORT [--follow PRIMARY_PORT] [OPTION]...
set -e
PATH=$PATH:$(echo /usr/lib/postgresql/*/bin | tr ' ' :)
port=$1
shift
if [ "${1-}" = --follow ]; then
    create="pg_basebackup -h 127.0.0.1 -p $2 -U postgres --write-recovery-conf --checkpoint fast"
    shift 2
else
    create="initdb -U postgres -A trust --wal-segsize=1"
fi
if [ ! -d data ]; then
    $create --no-sync -D data
    sync
fi
exec postgres -D data -p "$port" -k /tmp -c shared_buffers=8MB -c wal_keep_size=64MB "$@"
