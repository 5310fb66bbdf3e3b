secured 8080
run 1
run 2
send PUT /entity/patients/ada '{"email": "ada@example.org"}'
run 3
run 4
prints ada@example.org aql 'FOR p IN patients FILTER p.email == "ada@example.org" RETURN p'
