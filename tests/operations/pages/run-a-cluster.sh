secured 800{1..4}
cluster 3 --cluster-shards 2
export THEMIS_URL=https://127.0.0.1:8001
port=8001 films
themisdb start --data node4 --port 8004 --cluster-id shop --cluster-node 4 --cluster-listen 127.0.0.1:7004 --cluster-join true \
  --cluster-peers 1=127.0.0.1:7001=https://127.0.0.1:8001
run 1 node4:8080 127.0.0.1:8004
for command in 'split --from shard-002' 'merge --from shard-003 --to shard-002'; do themisdb rebalance $command --wait; done
themisdb node remove 2
themisdb secure --in shop --add 127.0.0.1:8090 --role router <<<"$passphrase"
THEMIS_CLUSTER_ID=shop run 2 'node 100' 'node 5'
ready 8090
prints Alien curl localhost:8090/entity/films/alien
