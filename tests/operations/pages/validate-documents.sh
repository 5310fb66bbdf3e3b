secured 8080
themisdb start
films
fails 'a person has a name' 1
run 2
fails FOREIGN_KEY_VIOLATION 3
run 4
run 5
prints 'credit' cat db.ts
