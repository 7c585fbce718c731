#!/bin/sh
# Creates the database at the first start, and runs PostgreSQL as Debian installs it.
set -e
for directory in /usr/lib/postgresql/*/bin; do PATH=$directory:$PATH; done
export PGDATA=/var/lib/bank
if [ ! -e $PGDATA ]; then
  initdb --username postgres --auth trust >/dev/null
  echo "host all all all trust" >>$PGDATA/pg_hba.conf
  echo "CREATE TABLE accounts AS SELECT unnest('{ann,bob}'::text[]) AS name, 100 AS balance" |
    postgres --single postgres >/dev/null
fi
mkdir -p /var/run/postgresql
exec postgres -h '*'
