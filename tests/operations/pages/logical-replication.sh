skip 1 'It needs PostgreSQL; conformance/sql/replication tests these commands.'
skip 2 'It needs PostgreSQL; conformance/sql/replication tests these commands.'
skip 3 'It needs PostgreSQL; conformance/sql/replication tests these commands.'
skip 4 'It needs PostgreSQL; conformance/sql/replication tests these commands.'
