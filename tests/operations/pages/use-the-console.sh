secured 8080
run 1
films
prints '<!doctype html>' curl -L localhost:8080 -H 'accept: text/html'
curl localhost:8080/api/admin/backup >themisdb-2026-12-17T1800.jsonl
run 2
skip 3 'It needs an SSH server.'
