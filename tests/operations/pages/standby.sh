themisdb secure --cluster spare 127.0.0.1:8090
secured 8080
cat {shop,spare}/admin/root.crt >roots.crt
export NODE_EXTRA_CA_CERTS=$PWD/roots.crt
themisdb start
films
themisdb user add standby --role replicator
themisdb key add --user standby >standby.key

operate spare
run 1:1
run 1:2 --of '--key-file standby.key --of'
eventually curl localhost:8090/entity/films/alien
run 1:3
run 2
shows 'all transactions'
port=8090 send PUT /entity/films/heat '{"title": "Heat"}'

operate shop
if send PUT /entity/films/heat '{}' >"$out" 2>&1; then false; fi
shows READ_ONLY
run 3 --of '--key-file standby.key --of'
eventually curl localhost:8080/entity/films/heat
run 4
shows 'transactions up to 2'

operate spare
is_fenced() { { port=8090 send PUT /entity/films/fargo '{}' || true; } | grep READ_ONLY; }
eventually is_fenced
