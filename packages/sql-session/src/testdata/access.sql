-- Roles and memberships
CREATE ROLE staff;
--> CREATE ROLE
CREATE USER ann IN ROLE staff;
--> CREATE ROLE
CREATE USER bob NOINHERIT;
--> CREATE ROLE
CREATE ROLE auditor BYPASSRLS;
--> CREATE ROLE
CREATE ROLE ann;
--> ERROR 42710
CREATE ROLE pg_own;
--> ERROR 42939
GRANT staff TO bob;
--> GRANT ROLE
GRANT ann TO staff;
--> ERROR 0LP01
GRANT nobody TO ann;
--> ERROR 42704
BEGIN;
--> BEGIN
CREATE ROLE brief;
--> CREATE ROLE
SET ROLE brief;
--> SET
SELECT current_user;
--> SELECT 1 (current_user 19)
--> ["brief"]
ROLLBACK;
--> ROLLBACK
SET ROLE brief;
--> ERROR 22023
SELECT rolname, rolcanlogin, rolinherit, rolbypassrls, rolsuper FROM pg_roles WHERE rolname IN ('staff', 'ann', 'bob', 'auditor') ORDER BY 1;
--> SELECT 4 (rolname 19, rolcanlogin 16, rolinherit 16, rolbypassrls 16, rolsuper 16)
--> ["ann","t","t","f","f"]
--> ["auditor","f","t","t","f"]
--> ["bob","t","f","f","f"]
--> ["staff","f","t","f","f"]
SELECT member::regrole::text FROM pg_auth_members WHERE roleid = 'staff'::regrole ORDER BY 1;
--> SELECT 2 (member 25)
--> ["ann"]
--> ["bob"]
SELECT pg_has_role('bob', 'staff', 'member'), pg_has_role('bob', 'staff', 'usage'), pg_has_role('ann', 'staff', 'usage');
--> SELECT 1 (pg_has_role 16, pg_has_role 16, pg_has_role 16)
--> ["t","f","t"]
-- Privileges
CREATE SCHEMA app AUTHORIZATION ann;
--> CREATE SCHEMA
SET SESSION AUTHORIZATION ann;
--> SET
SET ROLE bob;
--> ERROR 42501
CREATE ROLE other;
--> ERROR 42501
CREATE TABLE public.t (a int);
--> ERROR 42501
CREATE TABLE app.t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, a int);
--> CREATE TABLE
GRANT INSERT ON app.t TO bob;
--> GRANT
GRANT SELECT ON app.t TO staff WITH GRANT OPTION;
--> GRANT
GRANT EXECUTE ON app.t TO bob;
--> ERROR 0LP01
GRANT SELECT ON app.t TO nobody;
--> ERROR 42704
SELECT relowner::regrole, relacl FROM pg_class WHERE oid = 'app.t'::regclass;
--> SELECT 1 (relowner 4096, relacl 1034)
--> ["ann","{ann=arwdDxt/ann,bob=a/ann,staff=r*/ann}"]
SET SESSION AUTHORIZATION bob;
--> SET
INSERT INTO app.t (a) VALUES (1);
--> ERROR 42501
SET SESSION AUTHORIZATION ann;
--> SET
GRANT USAGE ON SCHEMA app TO PUBLIC;
--> GRANT
SET SESSION AUTHORIZATION bob;
--> SET
INSERT INTO app.t (a) VALUES (1);
--> INSERT 0 1
INSERT INTO app.t (a) VALUES (2) RETURNING a;
--> ERROR 42501
SELECT * FROM app.t;
--> ERROR 42501
UPDATE app.t SET a = 3;
--> ERROR 42501
DELETE FROM app.t WHERE false;
--> ERROR 42501
TRUNCATE app.t;
--> ERROR 42501
DROP TABLE app.t;
--> ERROR 42501
SELECT setval('app.t_id_seq', 7);
--> ERROR 42501
CREATE TEMP TABLE mine AS SELECT 1 AS a;
--> SELECT 1
DROP TABLE mine;
--> DROP TABLE
SET ROLE staff;
--> SET
SELECT current_user, session_user, a FROM app.t;
--> SELECT 1 (current_user 19, session_user 19, a 23)
--> ["staff","bob","1"]
GRANT SELECT ON app.t TO auditor;
--> GRANT
SET SESSION AUTHORIZATION ann;
--> SET
SELECT grantor::text, grantee::text, privilege_type::text, is_grantable::text FROM information_schema.table_privileges WHERE table_name = 't' AND grantee <> 'ann' ORDER BY 2;
--> SELECT 3 (grantor 25, grantee 25, privilege_type 25, is_grantable 25)
--> ["staff","auditor","SELECT","NO"]
--> ["ann","bob","INSERT","NO"]
--> ["ann","staff","SELECT","YES"]
REVOKE SELECT ON app.t FROM staff;
--> ERROR 2BP01
REVOKE SELECT ON app.t FROM staff CASCADE;
--> REVOKE
SELECT has_table_privilege('auditor', 'app.t', 'select'), has_table_privilege('bob', 'app.t', 'select, insert'), has_schema_privilege('bob', 'app', 'create');
--> SELECT 1 (has_table_privilege 16, has_table_privilege 16, has_schema_privilege 16)
--> ["f","t","f"]
ALTER TABLE app.t OWNER TO bob;
--> ERROR 42501
ALTER DEFAULT PRIVILEGES IN SCHEMA app GRANT ALL ON TABLES TO bob, auditor;
--> ALTER DEFAULT PRIVILEGES
SELECT defaclobjtype, defaclacl FROM pg_default_acl;
--> SELECT 1 (defaclobjtype 18, defaclacl 1034)
--> ["r","{bob=arwdDxt/ann,auditor=arwdDxt/ann}"]
-- Policies
SET search_path = app;
--> SET
CREATE TABLE notes (id int PRIMARY KEY, author text DEFAULT current_user, team int, n int);
--> CREATE TABLE
CREATE TABLE members (team int, name text);
--> CREATE TABLE
INSERT INTO notes VALUES (1, 'ann', 1, 0), (2, 'bob', 1, 1), (3, 'ann', 2, 1);
--> INSERT 0 3
INSERT INTO members VALUES (2, 'bob');
--> INSERT 0 1
CREATE VIEW all_notes AS SELECT id FROM notes;
--> CREATE VIEW
CREATE VIEW own_notes WITH (security_invoker) AS SELECT id FROM notes;
--> CREATE VIEW
ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
PREPARE visible AS SELECT id FROM notes ORDER BY id;
--> PREPARE
EXECUTE visible;
--> SELECT 3 (id 23)
--> ["1"]
--> ["2"]
--> ["3"]
SET SESSION AUTHORIZATION bob;
--> SET
EXECUTE visible;
--> SELECT 0 (id 23)
CREATE POLICY mine ON notes USING (true);
--> ERROR 42501
SET SESSION AUTHORIZATION ann;
--> SET
CREATE POLICY own ON notes USING (author = current_user);
--> CREATE POLICY
CREATE POLICY shared ON notes FOR SELECT TO bob USING (EXISTS (SELECT FROM members m WHERE m.team = notes.team AND name = current_user));
--> CREATE POLICY
CREATE POLICY small ON notes AS RESTRICTIVE FOR INSERT WITH CHECK (id < 100);
--> CREATE POLICY
CREATE POLICY own ON notes USING (true);
--> ERROR 42710
CREATE POLICY bad ON notes USING (id);
--> ERROR 42804
CREATE POLICY bad ON notes USING (missing);
--> ERROR 42703
CREATE POLICY bad ON notes USING (count(*) > 0);
--> ERROR 42803
CREATE POLICY bad ON notes FOR INSERT USING (true);
--> ERROR 42601
SELECT policyname, permissive, roles, cmd, qual, with_check FROM pg_policies WHERE policyname <> 'shared' ORDER BY 1;
--> SELECT 2 (policyname 19, permissive 25, roles 1003, cmd 25, qual 25, with_check 25)
--> ["own","PERMISSIVE","{public}","ALL","(author = CURRENT_USER)",null]
--> ["small","RESTRICTIVE","{public}","INSERT",null,"(id < 100)"]
SET SESSION AUTHORIZATION bob;
--> SET
EXECUTE visible;
--> SELECT 2 (id 23)
--> ["2"]
--> ["3"]
SELECT count(*), min(id), row_security_active('notes') FROM notes;
--> SELECT 1 (count 20, min 23, row_security_active 16)
--> ["2","2","t"]
SELECT id FROM notes WHERE 1 / n = 1 ORDER BY id;
--> SELECT 2 (id 23)
--> ["2"]
--> ["3"]
SELECT id FROM notes WHERE id = 1;
--> SELECT 0 (id 23)
SELECT id FROM notes FOR UPDATE;
--> SELECT 1 (id 23)
--> ["2"]
SELECT (SELECT count(*) FROM all_notes), (SELECT count(*) FROM own_notes);
--> SELECT 1 (count 20, count 20)
--> ["3","2"]
UPDATE notes SET n = n + 1;
--> UPDATE 1
UPDATE notes SET n = 5 WHERE id = 1;
--> UPDATE 0
UPDATE notes SET n = 5 WHERE id = 3;
--> UPDATE 0
UPDATE notes SET author = 'ann' WHERE id = 2;
--> ERROR 42501
UPDATE notes SET id = 9, author = 'ann' WHERE id = 2;
--> ERROR 42501
BEGIN;
--> BEGIN
DELETE FROM notes WHERE id = 1;
--> DELETE 0
UPDATE notes SET n = n + 1 WHERE id = 3;
--> UPDATE 0
WITH gone AS (DELETE FROM notes RETURNING id) SELECT (SELECT count(*) FROM gone), count(*) FROM notes;
--> SELECT 1 (count 20, count 20)
--> ["1","2"]
ROLLBACK;
--> ROLLBACK
INSERT INTO notes (id) VALUES (4), (5) RETURNING author;
--> INSERT 0 2 (author 25)
--> ["bob"]
--> ["bob"]
INSERT INTO notes (id) VALUES (6), (100);
--> ERROR 42501
INSERT INTO notes VALUES (6, 'ann');
--> ERROR 42501
INSERT INTO notes (id) VALUES (1);
--> ERROR 23505: duplicate key value violates unique constraint "notes_pkey"
INSERT INTO notes (id) VALUES (1) ON CONFLICT DO NOTHING;
--> INSERT 0 0
INSERT INTO notes (id) VALUES (3) ON CONFLICT (id) DO UPDATE SET author = 'bob';
--> ERROR 42501
MERGE INTO notes USING (VALUES (3)) v (id) ON v.id = notes.id WHEN MATCHED THEN DELETE;
--> ERROR 42501
SET row_security = off;
--> SET
SELECT * FROM notes;
--> ERROR 42501
SET SESSION AUTHORIZATION auditor;
--> SET
SELECT * FROM notes ORDER BY id;
--> SELECT 5 (id 23, author 25, team 23, n 23)
--> ["1","ann","1","0"]
--> ["2","bob","1","2"]
--> ["3","ann","2","1"]
--> ["4","bob",null,null]
--> ["5","bob",null,null]
RESET row_security;
--> RESET
SET SESSION AUTHORIZATION ann;
--> SET
ALTER TABLE notes FORCE ROW LEVEL SECURITY;
--> ALTER TABLE
EXECUTE visible;
--> SELECT 2 (id 23)
--> ["1"]
--> ["3"]
CREATE VIEW counted WITH (security_barrier) AS SELECT id, n FROM notes WHERE id + 0 IN (SELECT 3);
--> CREATE VIEW
SELECT id FROM counted WHERE 1 / n = 1;
--> SELECT 1 (id 23)
--> ["3"]
CREATE MATERIALIZED VIEW seen AS SELECT id FROM notes;
--> SELECT 2
RESET SESSION AUTHORIZATION;
--> RESET
REFRESH MATERIALIZED VIEW seen;
--> REFRESH MATERIALIZED VIEW
SELECT * FROM seen ORDER BY id;
--> SELECT 2 (id 23)
--> ["1"]
--> ["3"]
SET SESSION AUTHORIZATION ann;
--> SET
-- Functions
CREATE FUNCTION three() RETURNS int LANGUAGE sql AS 'SELECT 3';
--> CREATE FUNCTION
CREATE FUNCTION who() RETURNS text SECURITY DEFINER SET search_path = app, pg_temp LANGUAGE sql AS 'SELECT current_user || count(*) FROM notes';
--> CREATE FUNCTION
CREATE FUNCTION become() RETURNS text SECURITY DEFINER LANGUAGE sql AS $$SELECT set_config('role', 'staff', false)$$;
--> CREATE FUNCTION
CREATE FUNCTION leak(n int) RETURNS bool LANGUAGE plpgsql COST 0.001 AS 'BEGIN RETURN 1 / (n - 1) < 9; END';
--> CREATE FUNCTION
CREATE FUNCTION disown() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.author := NULL; RETURN NEW; END';
--> CREATE FUNCTION
CREATE TRIGGER disown BEFORE INSERT OR UPDATE ON notes FOR EACH ROW EXECUTE FUNCTION disown();
--> CREATE TRIGGER
REVOKE EXECUTE ON FUNCTION three FROM PUBLIC;
--> REVOKE
SELECT three();
--> SELECT 1 (three 23)
--> ["3"]
RESET SESSION AUTHORIZATION;
--> RESET
CREATE SCHEMA private;
--> CREATE SCHEMA
CREATE FUNCTION private.is_odd(n int) RETURNS bool STABLE SECURITY DEFINER LANGUAGE sql AS 'SELECT id % 2 = 1 FROM app.notes WHERE id = n';
--> CREATE FUNCTION
CREATE POLICY odd ON notes AS RESTRICTIVE FOR SELECT TO bob USING (private.is_odd(id));
--> CREATE POLICY
SET SESSION AUTHORIZATION bob;
--> SET
SELECT three();
--> ERROR 42501
SELECT private.is_odd(1);
--> ERROR 42501
SELECT has_function_privilege('three()', 'execute'), has_function_privilege('who()', 'execute');
--> SELECT 1 (has_function_privilege 16, has_function_privilege 16)
--> ["f","t"]
SELECT id, current_user FROM notes WHERE leak(id) ORDER BY id;
--> SELECT 0 (id 23, current_user 19)
CREATE TEMP TABLE notes (id int);
--> CREATE TABLE
SELECT who(), current_user;
--> SELECT 1 (who 25, current_user 19)
--> ["ann2","bob"]
DROP TABLE notes;
--> DROP TABLE
SELECT become();
--> ERROR 42501
INSERT INTO notes (id) VALUES (7);
--> ERROR 42501
UPDATE notes SET n = 7;
--> ERROR 42501
CREATE OR REPLACE FUNCTION who() RETURNS text LANGUAGE sql AS 'SELECT NULL';
--> ERROR 42501
RESET SESSION AUTHORIZATION;
--> RESET
ALTER FUNCTION who OWNER TO auditor;
--> ALTER FUNCTION
SELECT who();
--> SELECT 1 (who 25)
--> ["auditor5"]
ALTER FUNCTION private.is_odd RENAME TO odd;
--> ALTER FUNCTION
DROP FUNCTION private.odd;
--> ERROR 2BP01
DROP SCHEMA private CASCADE;
--> DROP SCHEMA
SET SESSION AUTHORIZATION ann;
--> SET
-- A policy follows the objects that it names.
DROP TABLE members;
--> ERROR 2BP01
ALTER TABLE notes DROP COLUMN author;
--> ERROR 2BP01
ALTER TABLE notes RENAME team TO crew;
--> ALTER TABLE
ALTER TABLE members RENAME TO people;
--> ALTER TABLE
ALTER TABLE notes RENAME TO memos;
--> ALTER TABLE
-- A new row cannot vouch for itself.
ALTER TABLE people ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY reads ON people FOR SELECT USING (true);
--> CREATE POLICY
CREATE POLICY invites ON people FOR INSERT WITH CHECK (team IN (SELECT team FROM people WHERE name = current_user));
--> CREATE POLICY
SET SESSION AUTHORIZATION bob;
--> SET
SELECT id FROM memos ORDER BY id;
--> SELECT 4 (id 23)
--> ["2"]
--> ["3"]
--> ["4"]
--> ["5"]
SELECT id FROM all_notes ORDER BY id;
--> SELECT 3 (id 23)
--> ["2"]
--> ["4"]
--> ["5"]
INSERT INTO people VALUES (1, 'bob');
--> ERROR 42501
INSERT INTO people VALUES (2, 'ann');
--> INSERT 0 1
RESET SESSION AUTHORIZATION;
--> RESET
ALTER POLICY reads ON people USING (team IN (SELECT crew FROM memos));
--> ALTER POLICY
SET ROLE bob;
--> SET
SELECT * FROM people;
--> ERROR 42P17
RESET ROLE;
--> RESET
DROP TABLE people CASCADE;
--> DROP TABLE
SELECT polname FROM pg_policy ORDER BY 1;
--> SELECT 2 (polname 19)
--> ["own"]
--> ["small"]
DROP ROLE ann;
--> ERROR 2BP01
REASSIGN OWNED BY ann TO bob;
--> REASSIGN OWNED
SELECT tablename, tableowner, rowsecurity FROM pg_tables WHERE schemaname = 'app' ORDER BY 1;
--> SELECT 2 (tablename 19, tableowner 19, rowsecurity 16)
--> ["memos","bob","t"]
--> ["t","bob","f"]
DROP OWNED BY ann;
--> DROP OWNED
DROP OWNED BY bob, auditor, staff;
--> DROP OWNED
DROP ROLE ann, bob, auditor, staff;
--> DROP ROLE
CREATE ROLE guest;
--> CREATE ROLE
RESET search_path;
--> RESET
CREATE SCHEMA closed;
--> CREATE SCHEMA
CREATE TABLE closed.t (id int);
--> CREATE TABLE
CREATE TABLE readable (id int);
--> CREATE TABLE
GRANT SELECT ON readable, closed.t, pg_catalog.pg_class TO guest, pg_monitor;
--> GRANT
GRANT EXECUTE ON FUNCTION gen_random_uuid() TO guest;
--> GRANT
SELECT has_table_privilege('pg_monitor', 'readable', 'SELECT'), has_table_privilege('pg_monitor', 'readable', 'INSERT');
--> SELECT 1 (has_table_privilege 16, has_table_privilege 16)
--> ["t","f"]
CREATE FUNCTION refusal(text) RETURNS text LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; EXCEPTION WHEN insufficient_privilege THEN RETURN SQLERRM; END';
--> CREATE FUNCTION
GRANT EXECUTE ON FUNCTION refusal TO guest;
--> GRANT
SET SESSION AUTHORIZATION guest;
--> SET
SELECT current_setting('is_superuser'), refusal('TABLE closed.t'), refusal('INSERT INTO readable VALUES (1)');
--> SELECT 1 (current_setting 25, refusal 25, refusal 25)
--> ["off","permission denied for schema closed","permission denied for table readable"]
RESET SESSION AUTHORIZATION;
--> RESET
BEGIN;
--> BEGIN
SET LOCAL ROLE guest;
--> SET
SHOW is_superuser;
--> SHOW (is_superuser 25)
--> ["off"]
ROLLBACK;
--> ROLLBACK
SHOW is_superuser;
--> SHOW (is_superuser 25)
--> ["on"]
DROP OWNED BY guest;
--> DROP OWNED
DROP ROLE guest;
--> DROP ROLE
-- A conflict target needs SELECT, and so the policies for SELECT.
CREATE ROLE voter;
--> CREATE ROLE
CREATE TABLE ballots (id int PRIMARY KEY);
--> CREATE TABLE
GRANT INSERT ON ballots TO voter;
--> GRANT
SET ROLE voter;
--> SET
INSERT INTO ballots VALUES (1) ON CONFLICT DO NOTHING;
--> INSERT 0 1
INSERT INTO ballots VALUES (1) ON CONFLICT (id) DO NOTHING;
--> ERROR 42501
INSERT INTO ballots VALUES (1) ON CONFLICT ON CONSTRAINT ballots_pkey DO NOTHING;
--> ERROR 42501
RESET ROLE;
--> RESET
DROP TABLE ballots;
--> DROP TABLE
DROP ROLE voter;
--> DROP ROLE
-- A definition is bound with the privileges of its author.
CREATE ROLE author;
--> CREATE ROLE
CREATE SCHEMA closed;
--> ERROR 42P06
CREATE FUNCTION closed.one() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END';
--> CREATE FUNCTION
CREATE TABLE authored (x int DEFAULT closed.one() CHECK (x = closed.one()));
--> CREATE TABLE
CREATE VIEW of_another AS SELECT x FROM authored;
--> CREATE VIEW
ALTER TABLE authored OWNER TO author;
--> ALTER TABLE
SET ROLE author;
--> SET
CREATE POLICY p ON authored USING (closed.one() = 1);
--> ERROR 42501
ALTER TABLE authored ALTER x SET DEFAULT closed.one();
--> ERROR 42501
ALTER TABLE authored RENAME x TO y;
--> ALTER TABLE
INSERT INTO authored DEFAULT VALUES;
--> INSERT 0 1
RESET ROLE;
--> RESET
TABLE of_another;
--> SELECT 1 (x 23)
--> ["1"]
-- The table of a policy takes the name of an item of its subquery.
CREATE TABLE guarded AS SELECT generate_series(1, 2) AS n;
--> SELECT 2
GRANT SELECT ON guarded TO author;
--> GRANT
ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY p ON guarded USING (EXISTS (SELECT FROM authored inner_item WHERE y = n));
--> CREATE POLICY
ALTER TABLE guarded RENAME TO inner_item;
--> ALTER TABLE
ALTER TABLE inner_item RENAME n TO y;
--> ALTER TABLE
DO $$BEGIN EXECUTE (SELECT 'CREATE POLICY dumped ON inner_item USING ' || qual FROM pg_policies WHERE tablename = 'inner_item'); END$$;
--> DO
SET ROLE author;
--> SET
TABLE inner_item;
--> SELECT 1 (y 23)
--> ["1"]
RESET ROLE;
--> RESET
DROP TABLE authored, inner_item CASCADE;
--> DROP TABLE
DROP ROLE author;
--> DROP ROLE
-- The objects of a definition need their own privileges, but no USAGE on their schema.
CREATE ROLE outsider;
--> CREATE ROLE
CREATE TYPE closed.level AS ENUM ('low');
--> CREATE TYPE
CREATE SEQUENCE closed.numbers;
--> CREATE SEQUENCE
CREATE TABLE closed.allowed AS SELECT 1 AS n;
--> SELECT 1
CREATE TABLE opened (a int DEFAULT nextval('closed.numbers'));
--> CREATE TABLE
GRANT ALL ON opened TO outsider;
--> GRANT
GRANT USAGE ON closed.numbers TO outsider;
--> GRANT
ALTER TABLE opened ENABLE ROW LEVEL SECURITY;
--> ALTER TABLE
CREATE POLICY p ON opened USING (a IN (TABLE closed.allowed) AND 'low'::closed.level IS NOT NULL);
--> CREATE POLICY
CREATE FUNCTION allowed_count() RETURNS bigint RETURN (SELECT count(*) FROM closed.allowed);
--> CREATE FUNCTION
SET ROLE outsider;
--> SET
SELECT allowed_count();
--> ERROR 42501
RESET ROLE;
--> RESET
GRANT SELECT ON closed.allowed TO outsider;
--> GRANT
SET ROLE outsider;
--> SET
SELECT allowed_count();
--> SELECT 1 (allowed_count 20)
--> ["1"]
INSERT INTO opened DEFAULT VALUES RETURNING a;
--> INSERT 0 1 (a 23)
--> ["1"]
INSERT INTO opened DEFAULT VALUES;
--> ERROR 42501
TABLE closed.allowed;
--> ERROR 42501
RESET ROLE;
--> RESET
DROP OWNED BY outsider;
--> DROP OWNED
DROP ROLE outsider;
--> DROP ROLE
