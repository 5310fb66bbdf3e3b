secured 8080
themisdb start --cluster-shards 2
ready 8080
send POST /collections '{"name": "orders"}'
run 1
prints 'routed by global index' themisdb shell -e ".explain $(cat "$page/aql1")"
