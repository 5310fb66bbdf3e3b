secured 800{1..3}
cluster 3 --query-slow-ms 1
export THEMIS_URL=https://127.0.0.1:8001
port=8001 send POST /collections '{"name": "flights"}'
aql 'FOR n IN 1..20000 INSERT { destination: n } INTO flights'
aql 'FOR f IN flights FILTER f.destination == "SFO" RETURN f'
eventually themisdb doctor
run 1
run 2
shows 'flights +20,000'
run 3
shows 'themisdb create-index flights destination'
run 4
shows 'FOR f IN flights'
themisdb create-index flights destination

run 5
cp -r "$root/deploy/prometheus" . && cd prometheus
grep -o '\bth[a-z]_[^ ]*' "$out" | tail -1 >key
sed -Ei "s/# ( *\w+:)/\1/; s|/etc/prometheus/themisdb.key|$PWD/key|; s|/etc/prometheus/themisdb-root|$THEMIS_CERTS/root|" prometheus.yml
run 6:1
run 6:2 &
up() { curl 'http://localhost:9090/api/v1/query?query=sum(up)' | grep '"3"'; }
eventually up
