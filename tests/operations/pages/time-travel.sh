secured 8080
themisdb start
films
version=$(curl localhost:8080/entity/films/alien | jq -r ._rev)
before=$(date -u +%FT%T.%3NZ)
aql 'FOR f IN films REMOVE f IN films'
run 1 01a1f916caab0000 "$version"
shows 1979
run 2 2026-11-20T13:00:00Z "$before"
shows Alien
