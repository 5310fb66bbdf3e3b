secured 8080
themisdb start
log_in_to_sql
run 1
shows 'CREATE DATABASE'
