CREATE ROLE counter;
--> CREATE ROLE
CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, n int);
--> CREATE TABLE
CREATE SEQUENCE used;
--> CREATE SEQUENCE
CREATE SEQUENCE updated;
--> CREATE SEQUENCE
CREATE SEQUENCE selected;
--> CREATE SEQUENCE
CREATE VIEW lent AS SELECT is_called FROM used;
--> CREATE VIEW
GRANT INSERT ON t TO counter;
--> GRANT
GRANT USAGE ON used TO counter;
--> GRANT
GRANT UPDATE ON updated TO counter;
--> GRANT
GRANT SELECT ON selected, lent TO counter;
--> GRANT
SELECT nextval('selected');
--> SELECT 1 (nextval 20)
--> ["1"]
SET ROLE counter;
--> SET
SELECT lastval(), currval('selected'), pg_sequence_last_value('selected'), last_value FROM selected;
--> SELECT 1 (lastval 20, currval 20, pg_sequence_last_value 20, last_value 20)
--> ["1","1","1","1"]
INSERT INTO t (n) VALUES (1);
--> INSERT 0 1
SELECT lastval();
--> ERROR 42501
SELECT currval('t_id_seq');
--> ERROR 42501
SELECT pg_sequence_last_value('t_id_seq');
--> ERROR 42501
SELECT last_value FROM t_id_seq;
--> ERROR 42501
SELECT nextval('used'), lastval(), currval('used'), pg_sequence_last_value('used');
--> SELECT 1 (nextval 20, lastval 20, currval 20, pg_sequence_last_value 20)
--> ["1","1","1","1"]
SELECT last_value FROM used;
--> ERROR 42501
SELECT sequence_state('used'::regclass);
--> ERROR 42883
TABLE lent;
--> SELECT 1 (is_called 16)
--> ["t"]
SELECT nextval('updated');
--> SELECT 1 (nextval 20)
--> ["1"]
SELECT lastval();
--> ERROR 42501
SELECT currval('updated');
--> ERROR 42501
SELECT pg_sequence_last_value('updated');
--> ERROR 42501
SELECT last_value FROM updated;
--> ERROR 42501
SELECT sequencename FROM pg_sequences WHERE last_value IS NOT NULL ORDER BY 1;
--> SELECT 2 (sequencename 19)
--> ["selected"]
--> ["used"]
RESET ROLE;
--> RESET
SELECT setval('updated', 50), lastval();
--> SELECT 1 (setval 20, lastval 20)
--> ["50","50"]
DROP SEQUENCE updated;
--> DROP SEQUENCE
SELECT lastval();
--> ERROR 55000
DROP OWNED BY counter;
--> DROP OWNED
DROP ROLE counter;
--> DROP ROLE
