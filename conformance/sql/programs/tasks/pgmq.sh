cd "$PROGRAMS/pgmq/pgmq-extension"
sed -n "s/default_version = '\(.*\)'/\1/p" pgmq.control
psql -Xq -v ON_ERROR_STOP=1 -f sql/pgmq.sql
# Without the extension pg_partman, the tests of partitioned queues fail on both servers.
# One query lacks ORDER BY, and expects a scan to return the rows in the order of their insertion. Another prints ages.
sed -E '/^(CREATE|DROP) EXTENSION/d; s/headers FROM pgmq.a_archive_queue/& ORDER BY 1/; s/\w+_msg_age_sec, //g' test/sql/base.sql | PGOPTIONS=--client_min_messages=warning psql -XAq -v VERBOSITY=sqlstate
