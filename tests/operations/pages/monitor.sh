cluster 3 --query-slow-ms 1
export THEMIS_URL=http://127.0.0.1:8001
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

prints 'shown once' themisdb user add root --role admin
themisdb login root <<<"$(secret)"
run 5
cp -r "$root/deploy/prometheus" . && cd prometheus
grep -o '\bth[a-z]_[^ ]*' "$out" | tail -1 >key
sed -i "s/# authorization/authorization/; s|# *credentials_file.*|  credentials_file: $PWD/key|" prometheus.yml
run 6:1
run 6:2 &
up() { curl 'localhost:9090/api/v1/query?query=sum(up)' | grep '"3"'; }
eventually up
