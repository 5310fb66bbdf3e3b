secured 8080
themisdb start
log_in_to_sql
run 1
shows 'CREATE DATABASE'
skip 2 'It needs Rails; conformance/sql/programs runs it.'
skip 3 'It needs Flyway and Liquibase; conformance/sql/programs runs them.'
