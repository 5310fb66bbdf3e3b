# Ctrl-C in psql. The sequence shows that the statement has begun.
psql -X -c 'CREATE SEQUENCE begun' "$1"
psql -X -c "SELECT pg_sleep(100 * nextval('begun'))" "$1" &
until [ "$(psql -XAt -c 'SELECT is_called FROM begun' "$1")" != f ]; do sleep 0.05; done
kill -INT $!
wait $!
echo "exit status $?"
