run 1
run 2
shows 'access-control-allow-origin: http://localhost:5173'
