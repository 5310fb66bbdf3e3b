secured 8080
run 2
mkdir backups
sed "s#s3://.*#$PWD/target#; /credentialsFile/d; s#/etc/themisdb/##" "$page/yaml1" >themis.yaml
themisdb start --config themis.yaml
for namespace in default shop; do
  send POST /collections '{"name": "orders"}' -H "X-Themis-Namespace: $namespace"
  aql 'INSERT { _key: "first" } INTO orders' -n $namespace
done
run 1
for command in run 'run --full' list verify status; do themisdb backup $command; done
run 3 /backups backups

aql 'INSERT { _key: "last" } INTO orders'
before=$(date -u +%FT%T.%3NZ)
themisdb backup backups/shop
curl -X DELETE localhost:8080/collections/orders
run 4 2026-12-17T18:41:00Z "$before"
prints '^2$' aql 'RETURN COUNT(FOR o IN orders RETURN 1)'
prints first aql 'FOR o IN orders_before RETURN o' -n shop
prints first aql 'FOR o IN orders RETURN o' -n shop_before
themisdb backup run
themisdb backup schedule --off
stop

themisdb start --config themis.yaml --data new
run 5
prints last aql 'FOR o IN orders RETURN o'
stop

run 6 /backups backups 2026-12-17T18:41:00Z "$before"
prints first aql 'FOR o IN orders RETURN o'
run 7 /backups backups
