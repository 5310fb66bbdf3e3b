secured 9090
sed "s#/srv/themis#$PWD/srv#" "$page/yaml1" >themis.yaml
run 1:1 /srv/themis srv
ready 9090
stop
run 1:2 /srv/themis srv
ready 9090
stop
run 1:3
ready 9090
