-- Settings, extensions and names.
SET work_mem = 65536;
--> SET
SHOW work_mem;
--> SHOW (work_mem 25)
--> ["64MB"]
SET work_mem = 'much';
--> ERROR 22023
SET enable_seqscan = false;
--> SET
SET shared_buffers = 1000;
--> ERROR 55P02
SET lock_timeout = '0.5min';
--> SET
SELECT name, setting, unit, vartype, context, min_val, enumvals FROM pg_settings WHERE name IN ('work_mem', 'enable_seqscan', 'lock_timeout', 'wal_level', 'max_connections');
--> SELECT 5 (name 25, setting 25, unit 25, vartype 25, context 25, min_val 25, enumvals 1009)
--> ["enable_seqscan","off",null,"bool","user",null,null]
--> ["lock_timeout","30000","ms","integer","user","0",null]
--> ["max_connections","100",null,"integer","postmaster","1",null]
--> ["wal_level","logical",null,"enum","postmaster",null,"{minimal,replica,logical}"]
--> ["work_mem","65536","kB","integer","user","64",null]
SET TIME ZONE INTERVAL '-08:30' HOUR TO MINUTE;
--> SET
SHOW timezone;
--> SHOW (TimeZone 25)
--> ["<-08:30>+08:30"]
SET ROLE NONE;
--> SET
SET SESSION AUTHORIZATION DEFAULT;
--> SET
SELECT set_config('role', current_user, false) = current_user;
--> SELECT 1 (?column? 16)
--> ["t"]
RESET ALL;
--> RESET
DROP FUNCTION IF EXISTS f(int);
--> DROP FUNCTION
DROP TRIGGER IF EXISTS g ON t;
--> DROP TRIGGER
DROP DOMAIN IF EXISTS d;
--> DROP DOMAIN
DROP MATERIALIZED VIEW IF EXISTS m;
--> DROP MATERIALIZED VIEW
DROP TEXT SEARCH CONFIGURATION IF EXISTS c;
--> DROP TEXT SEARCH CONFIGURATION
DROP DATABASE IF EXISTS never;
--> DROP DATABASE
DROP DATABASE never;
--> ERROR 3D000
CREATE SCHEMA a;
--> CREATE SCHEMA
CREATE EXTENSION "uuid-ossp" SCHEMA a;
--> CREATE EXTENSION
CREATE EXTENSION "uuid-ossp";
--> ERROR 42710
SELECT extname, extnamespace::regnamespace::text FROM pg_extension;
--> SELECT 2 (extname 19, extnamespace 25)
--> ["plpgsql","pg_catalog"]
--> ["uuid-ossp","a"]
SELECT a.uuid_generate_v4() IS NULL;
--> SELECT 1 (?column? 16)
--> ["f"]
DROP EXTENSION "uuid-ossp";
--> DROP EXTENSION
DROP EXTENSION "uuid-ossp";
--> ERROR 42704
SELECT a.nope();
--> ERROR 42883
CREATE TABLE "a-b" (x serial);
--> CREATE TABLE
CREATE TABLE a.b (x serial PRIMARY KEY, y int REFERENCES a.b);
--> CREATE TABLE
INSERT INTO a.b (y) VALUES (1);
--> INSERT 0 1
SELECT * FROM "a-b";
--> SELECT 0 (x 23)
DROP TABLE "a-b";
--> DROP TABLE
ALTER TABLE a.b ADD z int;
--> ALTER TABLE
SELECT * FROM a.b;
--> SELECT 1 (x 23, y 23, z 23)
--> ["1","1",null]
CREATE SCHEMA listed CREATE VIEW v AS SELECT x FROM t CREATE TABLE t (x serial);
--> CREATE SCHEMA
SELECT * FROM listed.v;
--> SELECT 0 (x 23)
SELECT 'nope.t'::regclass;
--> ERROR 3F000
SELECT to_regclass('nope.t'), 'event_trigger'::regtype, 'listed.t[]'::regtype, 'array_in(cstring,oid,int)'::regprocedure, '+(int4,int4)'::regoperator, pg_has_role(current_user, 'usage'), oidvectortypes('23 25'), pg_size_bytes('1.5 kB');
--> SELECT 1 (to_regclass 2205, regtype 2206, regtype 2206, regprocedure 2202, regoperator 2204, pg_has_role 16, oidvectortypes 25, pg_size_bytes 20)
--> [null,"event_trigger","listed.t[]","array_in(cstring,oid,integer)","+(integer,integer)","t","integer, text","1536"]
SELECT count(*) FROM information_schema.columns WHERE table_name = 'pg_class';
--> SELECT 1 (count 20)
--> ["33"]
INSERT INTO listed.t DEFAULT VALUES;
--> INSERT 0 1
SELECT last_value FROM pg_sequences WHERE schemaname = 'listed';
--> SELECT 1 (last_value 20)
--> ["1"]
SELECT utc_offset FROM pg_timezone_names WHERE name = 'Asia/Tokyo';
--> SELECT 1 (utc_offset 1186)
--> ["09:00:00"]
SELECT relname FROM pg_class WHERE relname LIKE 't\_x%';
--> SELECT 1 (relname 19)
--> ["t_x_seq"]
BEGIN;
--> BEGIN
CREATE SEQUENCE s;
--> CREATE SEQUENCE
SELECT nextval('s');
--> SELECT 1 (nextval 20)
--> ["1"]
ALTER SEQUENCE s RENAME TO r;
--> ALTER SEQUENCE
SELECT currval('r');
--> SELECT 1 (currval 20)
--> ["1"]
COMMIT;
--> COMMIT
SELECT nextval('r');
--> SELECT 1 (nextval 20)
--> ["2"]
BEGIN;
--> BEGIN
CREATE INDEX undone ON listed.t (x);
--> CREATE INDEX
ROLLBACK;
--> ROLLBACK
SELECT indexname::information_schema.sql_identifier::text FROM pg_indexes WHERE schemaname = 'listed';
--> SELECT 0 (indexname 25)
INSERT INTO a.b VALUES (1), (2) ON CONFLICT (x) DO UPDATE SET z = 1 RETURNING x, xmax = 0;
--> INSERT 0 2 (x 23, ?column? 16)
--> ["1","f"]
--> ["2","t"]
SELECT '''(0,57)'''::tid, ARRAY['text'::regtype]::oidvector;
--> SELECT 1 (tid 27, array 30)
--> ["(0,57)","25"]
-- A custom setting exists from its first assignment on, even if that is undone.
SELECT current_setting('once.local', true), current_setting('once.undone', true);
--> SELECT 1 (current_setting 25, current_setting 25)
--> [null,null]
BEGIN;
--> BEGIN
SET LOCAL once.local = '1';
--> SET
COMMIT;
--> COMMIT
BEGIN;
--> BEGIN
SELECT set_config('Once.Undone', '1', false);
--> SELECT 1 (set_config 25)
--> ["1"]
ROLLBACK;
--> ROLLBACK
CREATE FUNCTION with_setting() RETURNS text LANGUAGE sql SET once.clause = '1' AS $$ SELECT current_setting('once.clause') $$;
--> CREATE FUNCTION
BEGIN;
--> BEGIN
SELECT with_setting();
--> SELECT 1 (with_setting 25)
--> ["1"]
RESET ALL;
--> RESET
SELECT current_setting('once.local'), current_setting('once.undone', true), current_setting('once.clause');
--> SELECT 1 (current_setting 25, current_setting 25, current_setting 25)
--> ["","",""]
SHOW once.local;
--> SHOW (once.local 25)
--> [""]
COMMIT;
--> COMMIT
