secured 8080
themisdb start
themisdb user add root --role admin
prints UNAUTHENTICATED command curl --cacert shop/admin/root.crt https://localhost:8080/collections -u root:wrong
eventually prints LOGIN_FAILED themisdb audit show
mkdir -p copy/of && cp -r data/audit copy/of
run 1
shows 'hash chain intact'
