themisdb start
skip 1:1 'It needs PostgreSQL.'
echo '{"_key":"1","name":"Ada","age":36,"city":"Bonn"}' >users.jsonl
run 1:2
prints Ada curl localhost:8080/entity/users/1
