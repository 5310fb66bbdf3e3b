secured 8080
themisdb start
films
run 1
token=$(jq -r .next "$out")
send PUT /entity/films/brazil '{}'
run 2 01a1f915cd1a0000.0-7c04e2b1 "$token"
shows brazil
run 3 &
until grep -qs casablanca "$out"; do send PUT /entity/films/casablanca '{}' && sleep 0.3; done
