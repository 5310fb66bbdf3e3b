secured 8080
themisdb start
send POST /collections '{"name": "sessions"}'
send PUT /entity/sessions/old '{"lastSeen": "2020-01-01T00:00:00Z"}'
run 1
eventually prints '^0$' aql 'RETURN COUNT(FOR s IN sessions RETURN 1)'
