# shellcheck disable=SC2154 # reader.sh and the test set these variables.
secured 8080
themisdb start
sql() { send POST /query/sql "$(jq -Rs '{query: .}')" -H 'X-Themis-Namespace: nord'; }
sql <<<'CREATE TABLE patients (id int PRIMARY KEY); CREATE TABLE visits (id int PRIMARY KEY); INSERT INTO patients VALUES (4711)'
send POST /collections '{"name": "notes"}' -H 'X-Themis-Namespace: nord'
sql <"$page/sql1"
aql 'INSERT { patient: 4711 } INTO notes' -n nord
run 1
prints '^0$' aql 'RETURN COUNT(FOR n IN notes RETURN 1)' -n nord

curl localhost:8080/erasures -H 'X-Themis-Namespace: nord' >erasures.json
ERASURE_ID=$(jq -r '.erasures[0].id' erasures.json)
export ERASURE_ID
run 2
grep -q "$(awk '{ print $NF }' "$out")" erasures.json

sql <<<'INSERT INTO patients VALUES (4711), (4712); CREATE MATERIALIZED VIEW visit_counts AS SELECT id FROM patients'
while read -r statement; do sql <<<"$statement"; done <"$page/sql2"
prints '^1$' aql 'RETURN COUNT(FOR v IN visit_counts RETURN 1)' -n nord
