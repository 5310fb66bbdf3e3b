secured 8080
themisdb start
themisdb user add root --role admin
prints UNAUTHENTICATED command curl --cacert shop/admin/root.crt https://localhost:8080/collections -u root:wrong
eventually prints LOGIN_FAILED themisdb audit show
mkdir -p copy/of && cp -r data/audit copy/of
run 1
shows 'hash chain intact'
send POST /query/sql '{"query": "CREATE TABLE patients (id int PRIMARY KEY) WITH (audit); INSERT INTO patients VALUES (4711); SELECT * FROM patients"}' -H 'X-Themis-Namespace: nord'
run 2
shows ROWS_READ
