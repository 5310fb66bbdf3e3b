skip 1 'It needs PostgreSQL; conformance/sql/clients tests pg_dump.'
skip 2 'It needs PostgreSQL; conformance/sql/clients tests pg_dump.'
skip 3 'It needs PostgreSQL; conformance/sql/clients tests pg_dump.'
