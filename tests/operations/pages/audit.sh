themisdb start
prints 'shown once' themisdb user add root --role admin
themisdb login root <<<"$(secret)"
prints UNAUTHENTICATED command curl localhost:8080/collections -u root:wrong
eventually prints LOGIN_FAILED themisdb audit show
mkdir -p copy/of && cp -r data/audit copy/of
run 1
shows 'hash chain intact'
