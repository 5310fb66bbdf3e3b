secured 8080
themisdb start
films
run 1
prints '"seen":1' curl localhost:8080/entity/films/alien
