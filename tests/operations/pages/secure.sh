run 1
passphrase=$(secret)
machine() { run 2 node1 "node$1" 10.0.0.1 "10.0.0.$1"; }
for n in 1 2 3; do machine $n; done
for n in 1 2 3; do eventually curl --cacert shop/admin/root.crt "https://10.0.0.$n:8080/readyz"; done
run 3
password=$(secret)
shows '/ui#code='
run 4:1 <<<"$passphrase"
machine 4
run 4:2
run 4:1 10.0.0.4 10.0.0.5 <<<"$passphrase"
machine 5
kill -9 "${servers[1]}"
themisdb node replace 2 --by 5 --endpoint 10.0.0.5:8080

mkdir that-folder && cp shop/admin/{root.crt,url} that-folder
run 5 <<<"$password"$'\nblue lamp river'
prints anna aql 'RETURN CURRENT_USER()' -n shop
