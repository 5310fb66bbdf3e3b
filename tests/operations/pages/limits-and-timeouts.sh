secured 8080
run 3
fails QUERY_TIMEOUT 1
aql 'FOR i IN 1..100000000000 COLLECT AGGREGATE s = SUM(i) RETURN s' >killed 2>&1 &
eventually prints SUM curl localhost:8080/queries
run 2:1
run 2:2 15 "$(jq -r '.queries[0].id' "$out")"
eventually grep QUERY_KILLED killed
