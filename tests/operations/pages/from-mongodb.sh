secured 8080
themisdb start
skip 1:1 'It needs MongoDB.'
echo '{"_id":{"$oid":"5f1a"},"name":"Ada"}' >users.jsonl
run 1:2
prints Ada curl localhost:8080/entity/users/5f1a
