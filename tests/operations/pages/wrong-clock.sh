themisdb start
run 1
shows running
run 2
