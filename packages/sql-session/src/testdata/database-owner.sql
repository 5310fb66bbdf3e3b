CREATE ROLE app;
--> CREATE ROLE
CREATE ROLE other;
--> CREATE ROLE
CREATE TABLE secrets (s text);
--> CREATE TABLE
INSERT INTO secrets VALUES ('hidden');
--> INSERT 0 1
CREATE TABLE notes (author text);
--> CREATE TABLE
INSERT INTO notes VALUES ('app'), ('other'), ('nobody');
--> INSERT 0 3
GRANT SELECT ON notes TO app;
--> GRANT
ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY known ON notes USING (author <> 'nobody');
--> CREATE POLICY
CREATE POLICY own ON notes AS RESTRICTIVE TO pg_database_owner USING (author = current_user);
--> CREATE POLICY
CREATE PROCEDURE on_database(command text) LANGUAGE plpgsql AS $$ BEGIN EXECUTE format(command, current_database()); END $$;
--> CREATE PROCEDURE
CALL on_database('ALTER DATABASE %I OWNER TO app');
--> CALL
SET ROLE app;
--> SET
TABLE secrets;
--> ERROR 42501
SELECT relname FROM pg_class WHERE relname = 'secrets';
--> SELECT 1 (relname 19)
--> ["secrets"]
DO $$ BEGIN LOCK TABLE secrets IN ACCESS SHARE MODE; END $$;
--> ERROR 42501
SELECT count(*) FROM secrets;
--> ERROR 42501
EXPLAIN TABLE secrets;
--> ERROR 42501
CREATE TABLE copied (LIKE secrets);
--> ERROR 42501
CREATE INDEX ON secrets (s);
--> ERROR 42501
CREATE VIEW peek AS TABLE secrets;
--> CREATE VIEW
TABLE peek;
--> ERROR 42501
DROP VIEW IF EXISTS peek;
--> DROP VIEW
TRUNCATE secrets;
--> ERROR 42501
DELETE FROM secrets;
--> ERROR 42501
GRANT SELECT ON secrets TO app;
--> ERROR 42501
ALTER TABLE notes DISABLE ROW LEVEL SECURITY;
--> ERROR 42501
TABLE notes;
--> SELECT 1 (author 25)
--> ["app"]
CREATE PUBLICATION everything FOR ALL TABLES;
--> ERROR 42501
SET session_replication_role = replica;
--> ERROR 42501
CALL on_database('ALTER DATABASE %I OWNER TO other');
--> ERROR 42501
CALL on_database('ALTER DATABASE %I SET lock_timeout = 5');
--> CALL
CALL on_database('ALTER DATABASE %I RESET ALL');
--> CALL
CALL on_database('COMMENT ON DATABASE %I IS ''ours''');
--> CALL
CALL on_database('REVOKE CONNECT ON DATABASE %I FROM PUBLIC');
--> CALL
CREATE EXTENSION citext;
--> CREATE EXTENSION
CREATE TABLE mine (id serial PRIMARY KEY, name citext);
--> CREATE TABLE
CALL on_database('GRANT CONNECT ON DATABASE %I TO PUBLIC');
--> CALL
INSERT INTO mine (name) VALUES ('Ada') RETURNING id;
--> INSERT 0 1 (id 23)
--> ["1"]
CREATE SCHEMA private;
--> CREATE SCHEMA
GRANT CREATE ON SCHEMA public TO other;
--> GRANT
SET ROLE other;
--> SET
CREATE TABLE theirs (n int);
--> CREATE TABLE
SET ROLE app;
--> SET
TABLE theirs;
--> ERROR 42501
DROP TABLE mine;
--> DROP TABLE
DROP EXTENSION citext;
--> DROP EXTENSION
DROP SCHEMA private;
--> DROP SCHEMA
RESET ROLE;
--> RESET
ALTER SCHEMA public OWNER TO CURRENT_USER;
--> ALTER SCHEMA
SELECT has_schema_privilege('app', 'public', 'CREATE');
--> SELECT 1 (has_schema_privilege 16)
--> ["f"]
ALTER SCHEMA public OWNER TO pg_database_owner;
--> ALTER SCHEMA
SELECT has_schema_privilege('app', 'public', 'CREATE');
--> SELECT 1 (has_schema_privilege 16)
--> ["t"]
DROP TABLE secrets, notes, theirs;
--> DROP TABLE
DROP PROCEDURE on_database;
--> DROP PROCEDURE
DROP SCHEMA public;
--> DROP SCHEMA
CREATE SCHEMA public AUTHORIZATION pg_database_owner;
--> CREATE SCHEMA
SET ROLE app;
--> SET
ALTER SCHEMA public OWNER TO pg_database_owner;
--> ALTER SCHEMA
ALTER SCHEMA public OWNER TO other;
--> ERROR 42501
ALTER SCHEMA public OWNER TO app;
--> ALTER SCHEMA
ALTER SCHEMA public OWNER TO pg_database_owner;
--> ALTER SCHEMA
SELECT has_schema_privilege('public', 'CREATE');
--> SELECT 1 (has_schema_privilege 16)
--> ["t"]
DROP SCHEMA public;
--> DROP SCHEMA
CREATE SCHEMA public AUTHORIZATION pg_database_owner;
--> CREATE SCHEMA
ALTER SCHEMA public OWNER TO app;
--> ALTER SCHEMA
GRANT CREATE ON SCHEMA public TO other;
--> GRANT
SET ROLE other;
--> SET
ALTER SCHEMA public OWNER TO pg_database_owner;
--> ERROR 42501
ALTER SCHEMA public OWNER TO other;
--> ERROR 42501
SET ROLE app;
--> SET
DROP SCHEMA public;
--> DROP SCHEMA
CREATE SCHEMA public;
--> CREATE SCHEMA
CREATE TABLE public.mine (n int);
--> CREATE TABLE
SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'public';
--> SELECT 1 (nspowner 25)
--> ["app"]
DROP SCHEMA public CASCADE;
--> DROP SCHEMA
RESET ROLE;
--> RESET
CREATE SCHEMA public;
--> CREATE SCHEMA
SELECT has_schema_privilege('app', 'public', 'CREATE'), has_schema_privilege('app', 'public', 'USAGE');
--> SELECT 1 (has_schema_privilege 16, has_schema_privilege 16)
--> ["f","f"]
GRANT USAGE ON SCHEMA public TO PUBLIC;
--> GRANT
ALTER SCHEMA public OWNER TO other;
--> ALTER SCHEMA
DROP OWNED BY other;
--> DROP OWNED
CREATE SCHEMA public;
--> CREATE SCHEMA
SELECT has_schema_privilege('other', 'public', 'USAGE');
--> SELECT 1 (has_schema_privilege 16)
--> ["f"]
GRANT USAGE ON SCHEMA public TO PUBLIC;
--> GRANT
REASSIGN OWNED BY app TO CURRENT_USER;
--> REASSIGN OWNED
DROP OWNED BY app, other;
--> DROP OWNED
DROP ROLE app, other;
--> DROP ROLE
