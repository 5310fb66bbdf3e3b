CREATE ROLE drawer;
--> CREATE ROLE
CREATE TABLE t (a serial, b int GENERATED ALWAYS AS IDENTITY);
--> CREATE TABLE
GRANT ALL ON t TO drawer;
--> GRANT
SET ROLE drawer;
--> SET
INSERT INTO t DEFAULT VALUES;
--> ERROR 42501
SELECT nextval('t_a_seq');
--> ERROR 42501
INSERT INTO t (a) VALUES (7) RETURNING a;
--> INSERT 0 1 (a 23)
--> ["7"]
RESET ROLE;
--> RESET
GRANT USAGE ON t_a_seq TO drawer;
--> GRANT
SET ROLE drawer;
--> SET
INSERT INTO t DEFAULT VALUES RETURNING a;
--> INSERT 0 1 (a 23)
--> ["1"]
RESET ROLE;
--> RESET
DROP TABLE t;
--> DROP TABLE
DROP SCHEMA public;
--> DROP SCHEMA
CREATE SCHEMA public;
--> CREATE SCHEMA
CREATE TABLE t (a int);
--> CREATE TABLE
GRANT ALL ON t TO drawer;
--> GRANT
SELECT has_schema_privilege('drawer', 'public', 'USAGE');
--> SELECT 1 (has_schema_privilege 16)
--> ["f"]
SET ROLE drawer;
--> SET
TABLE public.t;
--> ERROR 42501
RESET ROLE;
--> RESET
GRANT USAGE ON SCHEMA public TO PUBLIC;
--> GRANT
SET ROLE drawer;
--> SET
TABLE public.t;
--> SELECT 0 (a 23)
RESET ROLE;
--> RESET
DROP OWNED BY drawer;
--> DROP OWNED
DROP ROLE drawer;
--> DROP ROLE
