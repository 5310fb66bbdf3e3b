secured 8080
themisdb start
films
{ echo delay && seq 300000; } >flights.csv
"$node" "$root/packages/cli/dist/bin/themis.js" import flights.csv --create &
eventually test -f flights.csv.themis-import
kill -9 $! && { wait $! || true; }
run 2
prints '^300000$' aql 'RETURN COUNT(FOR f IN flights RETURN 1)'
{ echo delay && seq 10; } >flights.csv
run 1
shows '10 created'
cp "$page/text3" airports.csv
run 3
grep -F '{' "$out" | diff - "$page/text4"
run 4
grep -q Alien films.jsonl && grep -q Alien films.csv && prints '^Alien,1979' cat new.csv
themisdb export --sql 'SELECT generate_series(1, 7) AS miles' -o trips.parquet
log_in_to_sql
psql postgres://localhost:8080 -c 'CREATE TABLE orders AS SELECT generate_series(99, 103) AS total'
run 5
prints '7 created' themisdb import copy.parquet --create
prints '3 created' themisdb import large.parquet --create
