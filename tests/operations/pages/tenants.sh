secured 8080
themisdb start
run 1
shows "shown once"
