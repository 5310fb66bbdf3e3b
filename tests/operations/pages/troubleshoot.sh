themisdb start
run 1
test -s ./*.zip
