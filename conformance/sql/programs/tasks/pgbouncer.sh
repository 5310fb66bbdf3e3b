# Eight clients share two connections, one transaction at a time.
/usr/sbin/pgbouncer --version | sed -n '1s/PgBouncer //p'
chmod 777 .
cat >pool.ini <<EOF
[databases]
$PGDATABASE = host=$PGHOST port=$PGPORT user=$PGUSER
[pgbouncer]
unix_socket_dir = $PWD
auth_type = any
pool_mode = transaction
default_pool_size = 2
EOF
[ "$(id -u)" -ne 0 ] || echo 'user = nobody' >>pool.ini
/usr/sbin/pgbouncer pool.ini 2>log &
pool=$!
trap 'kill $pool' EXIT
export PGHOST=$PWD PGPORT=6432
until [ -S .s.PGSQL.6432 ]; do kill -0 $pool || { cat log; exit 1; }; sleep 0.1; done
psql -X -c 'CREATE TABLE counter AS SELECT 0 AS n'
seq 8 | xargs -P 8 -I @ psql -Xq -c BEGIN -c 'UPDATE counter SET n = n + @' -c COMMIT
PGTZ=Asia/Tokyo psql -X -c "SELECT n, current_setting('timezone') FROM counter"
