unsecured 'the proxy ends TLS'
run 1
curl localhost:8080/collections -H 'Host: db.example.org'
if curl localhost:8080/collections -H 'Host: other.example.org'; then exit 1; fi
