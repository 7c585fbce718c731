CREATE TABLE orders (id integer PRIMARY KEY, shipped boolean NOT NULL DEFAULT false);
