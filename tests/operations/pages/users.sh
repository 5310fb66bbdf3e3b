unsecured 'The page adds the first user to a server without certificates, and secures it to reset a password.'
themisdb start
send POST /collections '{"name": "orders"}' -H 'X-Themis-Namespace: shop'
run 1:1
run 1:2 <<<"$(secret)"
run 1:3
run 2
run 3
shows '"name":"orders"'
unset THEMIS_TOKEN
run 4 3f0a… "$(themisdb key list | awk '/reports/ { print $1 }')"

# The password of root is lost, first on this server, which has no certificates.
key=$(themisdb key add --user sam)
stop
run 6 <<<'blue lamp river'
stop
rm -r rescue
themisdb start
prints UNAUTHENTICATED command curl --silent localhost:8080/collections
prints '"name":"orders"' curl localhost:8080/collections -H 'X-Themis-Namespace: shop' -H "Authorization: Bearer $key"
themisdb login root <<<'blue lamp river'
prints '"ACCESS_CHANGED","who":"operator admin"' themisdb audit show
stop

# Then on a cluster.
cluster 3
themisdb user add root --role admin --url http://127.0.0.1:8001
stop
run 7
sed -i s/http:/https:/ node?.yaml
for n in 1 2 3; do themisdb start --config "node$n.yaml" --certs "shop/node$n"; done
for n in 1 2 3; do eventually curl --cacert shop/admin/root.crt "https://127.0.0.1:800$n/readyz"; done
run 5 <<<'green lamp river'
stop
rm -r shop
cluster 3
themisdb login root --url http://127.0.0.1:8001 <<<'green lamp river'
