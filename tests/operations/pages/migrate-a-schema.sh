secured 8080
themisdb start
send POST /collections '{"name": "people", "model": "relational",
  "columns": [{"name": "mail", "type": "string"}, {"name": "fax", "type": "string"}]}'
send PUT /entity/people/ada '{"mail": "ada@example.org", "fax": "1"}'
run 1
prints '"email":"ada@example.org","tier":"basic"' curl localhost:8080/entity/people/ada
for lines in 2:1 2:2; do
  send POST /collections '{"name": "orders"}' -H 'X-Themis-Namespace: acme'
  run $lines
done
