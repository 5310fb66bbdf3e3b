secured 8080
themisdb start
log_in_to_sql
psql postgres://localhost:8080 -f "$page/sql1" -c "INSERT INTO authors VALUES (1, 'Ada')"
run 1
shows Ada
