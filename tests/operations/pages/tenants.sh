secured 8080
themisdb start --backup-target "$PWD/target"
run 1
shows 'shown once'
send POST /collections '{"name": "patients"}' -H 'X-Themis-Namespace: nord'
aql 'INSERT { _key: "first" } INTO patients' -n nord
themisdb backup schedule
themisdb backup run
before=$(date -u +%FT%T.%3NZ)
aql 'REMOVE "first" IN patients' -n nord
run 2 2026-12-17T18:41:00Z "$before"
prints first aql 'FOR p IN patients RETURN p' -n nord
