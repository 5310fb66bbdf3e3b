run 1
eventually prints leader themisdb topology --url http://127.0.0.1:8081
stop
for n in 1 2 3; do sed "1,6s/1\$/$n/" "$page/yaml1" >node$n.yaml; done
for n in 1 2 3; do run 2:1 node1 node$n; done
ready 8001 8002 8003
run 2:2
run 3
shows 1979
run 4
run 5
shows '"leader":2'
