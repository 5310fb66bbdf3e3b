secured 800{1..5}
cluster 5 --cluster-shards 5
port=8001 films
kill -9 "${servers[3]}" "${servers[4]}"
eventually prints 'continues from' themisdb recover --lost 4 5 --dry-run --url https://127.0.0.1:8001
run 1 <<<'accept data loss'
themisdb verify-shards --url https://127.0.0.1:8001
prints Alien curl localhost:8001/entity/films/alien
