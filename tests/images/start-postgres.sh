#!/bin/sh
# Creates the database at the first start, and then becomes the server.
set -eu
if [ "$(id -u)" -eq 0 ]; then
  chown -R postgres "$PGDATA"
  exec gosu postgres "$0"
fi
if [ ! -e "$PGDATA/ready" ]; then
  initdb --auth=trust
  echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
  pg_ctl --wait --options="-c listen_addresses=''" start
  createdb "$POSTGRES_DB"
  cat /docker-entrypoint-initdb.d/*.sql | psql "$POSTGRES_DB"
  touch "$PGDATA/ready"
  sync
  pg_ctl --wait stop
fi
exec postgres -c 'listen_addresses=*'
