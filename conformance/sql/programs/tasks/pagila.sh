echo 3.1.0
sql() { psql -XqAt -v ON_ERROR_STOP=1 "$@"; }
sed "s/ TO postgres;/ TO $PGUSER;/" "$PROGRAMS/pagila/pagila-schema.sql" | sql >/dev/null
# A busy server sends a notice while it holds back a COPY.
sql -f "$PROGRAMS/pagila/pagila-data.sql" 2>&1 >/dev/null | sed '/COPY is not ready for more data/d'
sql <<'SQL'
SELECT count(*), sum(amount) FROM payment;
SELECT * FROM sales_by_film_category ORDER BY 1;
SELECT * FROM sales_by_store ORDER BY 1;
SELECT count(*), sum(length(actors)) FROM film_list;
SELECT count(*), sum(length(actors)) FROM nicer_but_slower_film_list;
SELECT length(film_info) FROM actor_info WHERE actor_id = 1;
REFRESH MATERIALIZED VIEW rental_by_category;
SELECT * FROM rental_by_category ORDER BY 1 LIMIT 2;
SELECT * FROM film_in_stock(1, 1) ORDER BY 1;
SELECT * FROM film_not_in_stock(2, 2);
SELECT inventory_held_by_customer(9), inventory_in_stock(9), last_day('2022-02-10');
SELECT count(*) FROM rewards_report(1, 1);
UPDATE film SET title = 'SHARDED OTTERS' WHERE film_id = 1 RETURNING last_update = now(), fulltext;
SELECT film_id FROM film WHERE fulltext @@ to_tsquery('english', 'otter');
\df
\dD
\set ON_ERROR_STOP off
UPDATE film SET release_year = 1800 WHERE film_id = 1;
SQL
createdb "${PGDATABASE}_copy"
pg_dump --schema-only | sql "${PGDATABASE}_copy" >/dev/null
sql "${PGDATABASE}_copy" -c 'SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE NOT tgisinternal ORDER BY 1'
