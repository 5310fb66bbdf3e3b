unsecured 'The first command starts a cluster for development.'
run 1
eventually prints leader themisdb topology --url http://127.0.0.1:8081
run 5 8001 8081
shows '"leader":2'
stop

secured 800{1..3}
for n in 1 2 3; do sed "1,6s/1\$/$n/; s/http:/https:/" "$page/yaml1" >node$n.yaml; done
for n in 1 2 3; do run 2:1 node1 node$n; done
ready 8001 8002 8003
run 2:2
log_in_to_sql
run 3
shows 1979
run 4
fails SIGNATURE_REQUIRED 5
