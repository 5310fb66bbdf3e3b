secured 8080
run 1
ready 8080
