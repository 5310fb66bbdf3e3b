secured 8080 8002 8003
themisdb start --backup-target "$PWD/backups"
run 1
test -s ./*.zip

log_in_to_sql
THEMIS=postgres://localhost:8080
psql $THEMIS -c "CREATE TABLE orders AS SELECT n, repeat('x', 1000) AS v FROM generate_series(1, 5000) n"
themisdb backup run
# A run that the log still has is mended from there.
grep -l xxxxxxxx data/state/runs/* | xargs rm
run 2
grep -l xxxxxxxx data/state/runs/* data/log/*.entry | xargs rm
fails 'table "orders"' 2
run 3
run 2
prints 5000000 psql $THEMIS -c 'SELECT sum(length(v)) FROM orders'

# The files of RocksDB are damaged, so the reader exports a newer table and restores the backup into a new folder.
films
send POST /collections '{"name": "notes"}'
aql 'FOR n IN 1..2000 INSERT { text: RANDOM_TOKEN(200) } INTO notes'
damage() { for file; do printf damage | dd of="$file" bs=1 seek=$(($(stat -c %s "$file") / 2)) conv=notrunc status=none; done; }
stop
themisdb start
stop
damage "$(ls -S data/state/*.sst | head -1)"
themisdb start
fails damaged 2
themisdb export films >films.jsonl
stop
themisdb start --data new --backup-target "$PWD/backups"
themisdb restore --all
themisdb import films.jsonl --create
prints 5000000 psql $THEMIS -c 'SELECT sum(length(v)) FROM orders'
prints Alien curl localhost:8080/entity/films/alien
stop

# In a cluster, a sorted run is repaired while the node serves.
cluster 3
export THEMIS_URL=https://127.0.0.1:8001
sql() { port=$1 send POST /query/sql "{\"query\": \"$2\"}"; }
sql 8001 "CREATE TABLE orders AS SELECT n, repeat('x', 1000) AS v FROM generate_series(1, 5000) n"
eventually grep -l xxxxxxxx -r node3/state/runs
damage $(grep -l xxxxxxxx node3/state/runs/*)
run 2 || true
eventually prints '^themis_damage_repairs_total.* [1-9]' curl localhost:8003/metrics
eventually run 2

# With damage to another file, the next start fetches all shards.
kill "${servers[2]}" && wait "${servers[2]}"
damage node3/state/MANIFEST-*
themisdb start --config node3.yaml
ready 8003
grep -q 'fetched from a peer' "$page"/server*.log
[ "$(echo node3/state*)" = node3/state ]
prints 5000000 sql 8003 'SELECT sum(length(v)) FROM orders'
themisdb verify-shards
