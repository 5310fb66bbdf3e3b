run 1
ready 8080
