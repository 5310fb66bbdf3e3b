secured 8080
themisdb start
skip 1:1 'It needs ArangoDB.'
mkdir export && echo '{"_key":"ada","_id":"users/ada","_rev":"_h1","name":"Ada"}' >export/users.jsonl
run 1:2
prints Ada curl localhost:8080/entity/users/ada
