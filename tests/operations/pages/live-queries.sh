secured 8080
themisdb start
log_in_to_sql
psql postgres://localhost:8080 -c 'CREATE TABLE messages AS SELECT generate_series(1, 4711) AS id'
run 1 &
eventually grep 4711 "$out"
