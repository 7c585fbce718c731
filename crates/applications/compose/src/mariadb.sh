#!/bin/bash
# Starts an installed MariaDB in seedstorm, and creates the database at the first start. It reads MYSQL_DATABASE,
# MYSQL_USER, MYSQL_PASSWORD, MYSQL_ROOT_PASSWORD, the same with MARIADB_, and /docker-entrypoint-initdb.d.
set -e -o pipefail
database=${MARIADB_DATABASE:-$MYSQL_DATABASE} user=${MARIADB_USER:-$MYSQL_USER}
mkdir -p /run/mysqld /var/lib/mysql
# Small files and buffers make each run faster. An option that only MySQL has is ignored.
options=(--no-defaults --datadir=/var/lib/mysql --user="$(id -un)" --skip-name-resolve --character-set-server=utf8mb4
    --innodb-log-file-size=8M --innodb-buffer-pool-size=32M --key-buffer-size=1M --aria-pagecache-buffer-size=4M
    "${@/#--/--loose-}")

sql() { MYSQL_PWD='' mariadb --no-defaults --host=localhost --socket=/tmp/first.sock --protocol=socket --user=root "$@"; }
account() { echo "'$1'@'$2' IDENTIFIED BY '$(printf %s "$3" | sed "s/[\\']/&&/g")'"; }

if [ ! -e /var/lib/mysql/mysql ]; then
    mariadb-install-db "${options[@]}" --skip-test-db --auth-root-authentication-method=normal
    # This server has its own socket, so that no health check finds it.
    mariadbd "${options[@]}" --skip-networking --socket=/tmp/first.sock &
    until [ -S /tmp/first.sock ]; do kill -0 $!; sleep 0.2; done
    [ -z "$database" ] || sql -e "CREATE DATABASE IF NOT EXISTS \`$database\`"
    own=$(account "$user" % "${MARIADB_PASSWORD:-$MYSQL_PASSWORD}")
    [ -z "$user" ] || sql -e "GRANT ALL ON \`${database:-$user}\`.* TO $own"
    for file in /docker-entrypoint-initdb.d/*; do
        case $file in
            *.sh) echo "$file was not run; only SQL files are supported" ;;
            *.sql) sql ${database:+"$database"} <"$file" ;;
            *.sql.gz) gzip --decompress --stdout "$file" | sql ${database:+"$database"} ;;
        esac
    done
    for host in % 127.0.0.1 localhost; do
        echo "GRANT ALL ON *.* TO $(account root $host "${MARIADB_ROOT_PASSWORD:-$MYSQL_ROOT_PASSWORD}") WITH GRANT OPTION;"
    done | sql
    kill $!
    wait
    sync
fi
exec mariadbd "${options[@]}" --socket=/run/mysqld/mysqld.sock
