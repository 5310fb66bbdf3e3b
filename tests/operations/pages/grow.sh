secured 8080 8082 8083
run 1
films
run 2
run 3 --cluster-join '--cluster-id shop --cluster-peers 1=127.0.0.1:7001=https://127.0.0.1:8080 --cluster-join'
run 4
run 5
shows shard-003
run 6
prints Alien curl localhost:8080/entity/films/alien
