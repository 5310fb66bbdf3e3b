-- What a role gives to pg_database_owner is no longer its own.
CREATE ROLE disown_giver SUPERUSER;
--> CREATE ROLE
CREATE ROLE disown_heir;
--> CREATE ROLE
SET ROLE disown_giver;
--> SET
CREATE TABLE given (id serial);
--> CREATE TABLE
CREATE SCHEMA plot;
--> CREATE SCHEMA
ALTER TABLE given OWNER TO pg_database_owner;
--> ALTER TABLE
ALTER SEQUENCE given_id_seq OWNER TO pg_database_owner;
--> ALTER SEQUENCE
ALTER SCHEMA plot OWNER TO pg_database_owner;
--> ALTER SCHEMA
RESET ROLE;
--> RESET
REASSIGN OWNED BY disown_giver TO disown_heir;
--> REASSIGN OWNED
SELECT has_table_privilege('disown_heir', 'given', 'SELECT');
--> SELECT 1 (has_table_privilege 16)
--> ["f"]
SELECT has_sequence_privilege('disown_heir', 'given_id_seq', 'USAGE');
--> SELECT 1 (has_sequence_privilege 16)
--> ["f"]
SELECT has_schema_privilege('disown_heir', 'plot', 'CREATE');
--> SELECT 1 (has_schema_privilege 16)
--> ["f"]
DROP TABLE given;
--> DROP TABLE
DROP SCHEMA plot;
--> DROP SCHEMA
DROP ROLE disown_giver, disown_heir;
--> DROP ROLE
