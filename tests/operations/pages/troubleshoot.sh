secured 8080
themisdb start --backup-target "$PWD/backups"
run 1
test -s ./*.zip

prints 'shown once' themisdb user add root --role admin
export PGPASSWORD=$(secret)
THEMIS=postgres://root@localhost:8080/postgres
psql $THEMIS -c "CREATE TABLE orders AS SELECT n, repeat('x', 1000) AS v FROM generate_series(1, 5000) n"
themisdb backup run
grep -l xxxxxxxx data/state/runs/* | xargs rm
fails 'table "orders"' 2
run 3
run 2
prints 5000000 psql $THEMIS -c 'SELECT sum(length(v)) FROM orders'
