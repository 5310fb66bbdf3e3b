cd "$PROGRAMS/pgmq/pgmq-extension"
sed -n "s/default_version = '\(.*\)'/\1/p" pgmq.control
psql -Xq -v ON_ERROR_STOP=1 -f sql/pgmq.sql
# Without the extension pg_partman, the tests of partitioned queues fail on both servers.
grep -vE '^(CREATE|DROP) EXTENSION' test/sql/base.sql | PGOPTIONS=--client_min_messages=warning psql -XAq -v VERBOSITY=sqlstate
