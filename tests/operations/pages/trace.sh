secured 8080
run 1
run 2:1
films
eventually grep '"route":"POST /collections"' "$page"/server*.log
run 2:2
