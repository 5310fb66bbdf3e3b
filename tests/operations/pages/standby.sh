themisdb start
films
run 1
eventually curl localhost:8090/entity/films/alien
run 2
shows 'all transactions'
port=8090 send PUT /entity/films/heat '{"title": "Heat"}'
run 3
eventually curl localhost:8080/entity/films/heat
run 4
shows 'transactions up to 2'
