themisdb start
run 1
shows '"colocated":true'
