#!/bin/sh
# Creates the table that the tests use, with $MEGABYTES of earlier orders.
psql --set ON_ERROR_STOP=1 <<SQL
CREATE TABLE orders (id serial PRIMARY KEY, item text, shipped boolean DEFAULT false);
INSERT INTO orders (item) SELECT repeat(md5(n::text), 30) FROM generate_series(1, $MEGABYTES * 1000) AS n;
SQL
