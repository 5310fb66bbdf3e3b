secured 8080
themisdb start --cluster-shards 3
send POST /query/sql '{"query": "CREATE TABLE events AS SELECT generate_series(1, 1000) AS id"}'
run 1:1
run 1:2
prints '^1000$' aql 'RETURN COUNT(FOR e IN events RETURN 1)'
