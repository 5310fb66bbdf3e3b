secured 8080
themisdb start
films
run 1
run 1
shows '"resultCache":"hit"'
