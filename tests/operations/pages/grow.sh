run 1
films
for block in 2 3 4 5; do run $block; done
shows shard-003
run 6
prints Alien curl localhost:8080/entity/films/alien
