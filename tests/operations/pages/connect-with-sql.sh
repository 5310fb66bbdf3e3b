unsecured 'The page begins with a server on the machine of the reader.'
themisdb start
run 1 <<<'SELECT 6 * 7'
shows 42
run 3
shows 42
stop

themisdb secure
themisdb start --data secured --certs themis/node1
export THEMIS_CERTS=themis/admin
prints 'shown once' themisdb user add anna --role viewer --namespace default
PGPASSWORD=$(secret) run 2 db.example localhost root.crt themis/admin/root.crt <<<'SELECT current_user'
shows anna
