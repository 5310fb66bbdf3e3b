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
