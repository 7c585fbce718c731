-- The transactions of `cluster --sql`, for pgbench. The keys move on with the number of the transaction.
\set steps random(1, 4)
\set first :n * 15 / 4
\set n :n + 1
BEGIN ISOLATION LEVEL SERIALIZABLE;
\set key :first + random(0, 3)
\if random(0, 1)
SELECT v FROM lists WHERE k = :key;
\else
INSERT INTO lists VALUES (:key, ':n') ON CONFLICT (k) DO UPDATE SET v = concat(lists.v, ',:n');
\endif
\if :steps >= 2
\set key :first + random(0, 3)
\if random(0, 1)
SELECT v FROM lists WHERE k = :key;
\else
INSERT INTO lists VALUES (:key, ':n') ON CONFLICT (k) DO UPDATE SET v = concat(lists.v, ',:n');
\endif
\endif
\if :steps >= 3
\set key :first + random(0, 3)
\if random(0, 1)
SELECT v FROM lists WHERE k = :key;
\else
INSERT INTO lists VALUES (:key, ':n') ON CONFLICT (k) DO UPDATE SET v = concat(lists.v, ',:n');
\endif
\endif
\if :steps >= 4
\set key :first + random(0, 3)
\if random(0, 1)
SELECT v FROM lists WHERE k = :key;
\else
INSERT INTO lists VALUES (:key, ':n') ON CONFLICT (k) DO UPDATE SET v = concat(lists.v, ',:n');
\endif
\endif
COMMIT;
