secured 800{1..4}
cluster 3
port=8001 films
kill -9 "${servers[2]}"
sed s/http:/https:/ "$page/yaml1" >node4.yaml
sed -i '/id: 3/s/3/4/g' node1.yaml node2.yaml
kill -HUP "${servers[0]}" "${servers[1]}"
fails no-leader 1
run 2
ready 8004
prints Alien curl localhost:8004/entity/films/alien
stop

rm -r node?
cluster 3
kill -9 "${servers[2]}" && { wait "${servers[2]}" || true; }
rm -r node3
echo '  join: true' >>node3.yaml
run 3
ready 8003
