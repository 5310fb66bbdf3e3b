secured 8080
run 1
run 2
shows 'access-control-allow-origin: https://localhost:5173'
films
mkdir src
run 3
prints films cat src/db.ts
