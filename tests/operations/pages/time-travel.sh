secured 8080
themisdb start
films
version=$(curl localhost:8080/entity/films/alien | jq -r ._rev)
aql 'FOR f IN films REMOVE f IN films'
run 1 01a1f916caab0000 "$version"
shows 1979
