CREATE ROLE keeper;
--> CREATE ROLE
CREATE ROLE deputy IN ROLE keeper;
--> CREATE ROLE
CREATE ROLE outsider;
--> CREATE ROLE
CREATE ROLE chief SUPERUSER;
--> CREATE ROLE
CREATE TABLE secret (n int);
--> CREATE TABLE
ALTER DEFAULT PRIVILEGES GRANT USAGE ON SCHEMAS TO outsider;
--> ALTER DEFAULT PRIVILEGES
CREATE SCHEMA kept AUTHORIZATION keeper CREATE TABLE t (id serial) CREATE VIEW v AS SELECT id FROM t GRANT SELECT ON v TO outsider;
--> CREATE SCHEMA
SELECT relname, pg_get_userbyid(relowner) FROM pg_class WHERE relnamespace = 'kept'::regnamespace ORDER BY 1;
--> SELECT 3 (relname 19, pg_get_userbyid 19)
--> ["t","keeper"]
--> ["t_id_seq","keeper"]
--> ["v","keeper"]
SELECT has_schema_privilege('outsider', 'kept', 'USAGE');
--> SELECT 1 (has_schema_privilege 16)
--> ["f"]
CREATE SCHEMA grabbed AUTHORIZATION keeper GRANT SELECT ON public.secret TO keeper;
--> ERROR 42501
CREATE SCHEMA stray AUTHORIZATION missing CREATE TABLE t (n int);
--> ERROR 42704
ALTER SEQUENCE kept.t_id_seq OWNER TO outsider;
--> ERROR 0A000
ALTER SEQUENCE kept.t_id_seq OWNER TO keeper;
--> ALTER SEQUENCE
ALTER TABLE kept.t ADD m serial, ADD n int;
--> ALTER TABLE
SELECT pg_get_userbyid(relowner) FROM pg_class WHERE relname = 't_m_seq';
--> SELECT 1 (pg_get_userbyid 19)
--> ["keeper"]
CREATE SEQUENCE kept.s OWNED BY kept.t.n;
--> ERROR 55000
CREATE TABLE gift (id serial);
--> CREATE TABLE
ALTER TABLE gift OWNER TO deputy;
--> ALTER TABLE
SET ROLE deputy;
--> SET
ALTER TABLE gift OWNER TO keeper;
--> ERROR 42501
REASSIGN OWNED BY deputy TO keeper;
--> REASSIGN OWNED
ALTER SCHEMA kept OWNER TO deputy;
--> ERROR 42501
RESET ROLE;
--> RESET
GRANT CREATE ON SCHEMA public TO keeper;
--> GRANT
SET ROLE deputy;
--> SET
REASSIGN OWNED BY deputy TO keeper;
--> REASSIGN OWNED
RESET ROLE;
--> RESET
SELECT relname, pg_get_userbyid(relowner) FROM pg_class WHERE relname LIKE 'gift%' ORDER BY 1;
--> SELECT 2 (relname 19, pg_get_userbyid 19)
--> ["gift","keeper"]
--> ["gift_id_seq","keeper"]
REVOKE keeper FROM deputy;
--> REVOKE ROLE
GRANT SELECT ON secret TO keeper WITH GRANT OPTION;
--> GRANT
GRANT UPDATE ON secret TO deputy WITH GRANT OPTION;
--> GRANT
SET ROLE deputy;
--> SET
GRANT UPDATE ON secret TO keeper WITH GRANT OPTION;
--> GRANT
SET ROLE keeper;
--> SET
GRANT SELECT, UPDATE ON secret TO outsider;
--> GRANT
SELECT has_table_privilege('outsider', 'secret', 'UPDATE');
--> SELECT 1 (has_table_privilege 16)
--> ["t"]
REVOKE ALL ON secret FROM outsider;
--> REVOKE
SELECT has_table_privilege('outsider', 'secret', 'SELECT, UPDATE');
--> SELECT 1 (has_table_privilege 16)
--> ["f"]
RESET ROLE;
--> RESET
DROP TABLE secret;
--> DROP TABLE
CREATE TABLE whole (k serial, v int) PARTITION BY LIST (k);
--> CREATE TABLE
CREATE TABLE part PARTITION OF whole DEFAULT;
--> CREATE TABLE
ALTER TABLE part OWNER TO keeper;
--> ALTER TABLE
SELECT has_sequence_privilege('keeper', 'whole_k_seq', 'UPDATE');
--> SELECT 1 (has_sequence_privilege 16)
--> ["f"]
INSERT INTO whole VALUES (1, 0), (2, 0);
--> INSERT 0 2
ALTER TABLE whole ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY one ON whole USING (k = 1);
--> CREATE POLICY
GRANT UPDATE ON whole, part TO outsider;
--> GRANT
GRANT SELECT (v) ON part TO deputy;
--> GRANT
SET ROLE outsider;
--> SET
UPDATE part SET v = 1;
--> UPDATE 2
UPDATE whole SET v = 2;
--> UPDATE 1
SET ROLE deputy;
--> SET
SELECT v FROM part ORDER BY 1;
--> SELECT 2 (v 23)
--> ["1"]
--> ["2"]
RESET ROLE;
--> RESET
DROP TABLE whole;
--> DROP TABLE
ALTER DEFAULT PRIVILEGES FOR ROLE chief REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC;
--> ALTER DEFAULT PRIVILEGES
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO outsider;
--> ALTER DEFAULT PRIVILEGES
CREATE PROCEDURE make() LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN CREATE TABLE made (n int); CREATE FUNCTION f() RETURNS int RETURN 1; END $$;
--> CREATE PROCEDURE
ALTER PROCEDURE make() OWNER TO chief;
--> ALTER PROCEDURE
CALL make();
--> CALL
SELECT has_function_privilege('outsider', 'f()', 'EXECUTE'), has_table_privilege('outsider', 'made', 'SELECT');
--> SELECT 1 (has_function_privilege 16, has_table_privilege 16)
--> ["f","f"]
DROP TABLE made;
--> DROP TABLE
ALTER ROLE keeper VALID UNTIL '2001-01-01 00:00+00';
--> ALTER ROLE
ALTER ROLE keeper PASSWORD 'another long secret';
--> ALTER ROLE
SELECT rolvaliduntil < now() AS expired FROM pg_roles WHERE rolname = 'keeper';
--> SELECT 1 (expired 16)
--> ["t"]
DROP OWNED BY keeper, deputy, outsider, chief;
--> DROP OWNED
DROP ROLE keeper, deputy, outsider, chief;
--> DROP ROLE
