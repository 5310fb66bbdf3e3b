themisdb start
films
prints 'shown once' themisdb user add root --role admin
themisdb login root <<<"$(secret)"
themisdb user add standby --role replicator
themisdb key add --user standby >standby.key
admin=$(themisdb key add --user root)
run 1:1
run 1:2 --of '--key-file standby.key --of'
export THEMIS_TOKEN=$admin
auth="Authorization: Bearer $admin"
eventually curl localhost:8090/entity/films/alien -H "$auth"
run 1:3
run 2
shows 'all transactions'
port=8090 send PUT /entity/films/heat '{"title": "Heat"}' -H "$auth"
run 3 --of '--key-file standby.key --of'
eventually curl localhost:8080/entity/films/heat -H "$auth"
run 4
shows 'transactions up to 2'
