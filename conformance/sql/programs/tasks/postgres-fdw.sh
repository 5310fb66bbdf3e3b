# PostgreSQL reads and writes a table of the server under test.
psql -XAt -c 'SHOW server_version' "$POSTGRES_URL" | cut -d ' ' -f 1
psql -Xq -c "CREATE TABLE items (id int PRIMARY KEY, name varchar(9) NOT NULL); INSERT INTO items VALUES (1, 'a')"
psql -X -v ON_ERROR_STOP=1 "$POSTGRES_URL" <<EOF
BEGIN;
CREATE EXTENSION postgres_fdw;
CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$PGHOST', port '$PGPORT', dbname '$PGDATABASE');
CREATE USER MAPPING FOR CURRENT_USER SERVER other OPTIONS (user '$PGUSER');
IMPORT FOREIGN SCHEMA public FROM SERVER other INTO public;
INSERT INTO items VALUES (2, 'b'), (3, 'c');
UPDATE items SET name = 'd' WHERE id = 2 AND random() < 2;
DELETE FROM items WHERE id = 3 AND random() < 2;
SELECT * FROM items ORDER BY id;
ROLLBACK;
EOF
