\d
\dt
\di
\dv
\ds
\d authors
\d+ books
\d cheap
\d books_by_price
\d authors_id_seq
\d nothing
SELECT a.name, b.title, b.price, b.tags FROM authors a LEFT JOIN books b ON b.author = a.id ORDER BY 1;
\x
SELECT * FROM books ORDER BY id LIMIT 1;
\x
SELECT title FROM books WHERE titel = 'Emma';
INSERT INTO authors (name) VALUES ('Austen');
SELECT id, price * 2 AS twice FROM books \gdesc
\set FETCH_COUNT 1
SELECT title FROM books ORDER BY 1;
\unset FETCH_COUNT
CREATE TABLE copied (id int PRIMARY KEY, note varchar(12), tags text[], twice int GENERATED ALWAYS AS (id * 2) STORED);
COPY copied FROM STDIN;
1	a\tb\\	{x,"y z"}
2	\N	\N
3	\303\251\x41\
z	{}
\.
COPY copied (note, id) FROM STDIN (FORMAT csv, HEADER);
note,id
"",4
,5
"a ""b"",
c"d,6
\.
COPY copied (id) FROM STDIN;
7
seven
\.
\set VERBOSITY terse
COPY copied (id, note) FROM STDIN;
8
\.
COPY (SELECT * FROM copied ORDER BY id) TO STDOUT;
COPY (SELECT note, tags FROM copied ORDER BY id) TO STDOUT (FORMAT csv, HEADER, DELIMITER ';');
\copy copied (id) FROM PROGRAM 'seq 100 2600; echo 1'
\copy copied (id) FROM PROGRAM 'seq 100 2600'
\copy copied (id, note) TO PROGRAM 'sort -n | cksum'
COPY copied (id, note) FROM STDIN (FORMAT csv, FORCE_NOT_NULL (note));
20,
21,""
\.
COPY copied (id, note) FROM STDIN (FORMAT csv, FORCE_NULL (note));
22,""
\.
COPY (SELECT id, note FROM copied WHERE id BETWEEN 20 AND 22 ORDER BY id) TO STDOUT (FORMAT csv, HEADER, FORCE_QUOTE *);
\copy (SELECT * FROM books ORDER BY id) TO PROGRAM 'cksum' (FORMAT binary)
\copy (SELECT WHERE false) TO PROGRAM 'cksum' (FORMAT binary)
\i dump.sql
\dn+ shop
\dT+ shop.*
\dt shop.*
\d shop."Order Lines"
\ds shop.*
\copy (SELECT * FROM everything ORDER BY b) TO PROGRAM 'cksum' (FORMAT binary)

\i code.sql
\df code.*
\sf code.homes_in
\da code.*
\dD code.*
\dT code.*
\d code.address
\d code.homes
DO $$ BEGIN RAISE NOTICE 'a %', 1 USING HINT = 'b'; RAISE WARNING 'c' USING DETAIL = 'd'; END $$;
