CREATE COLLATION nat (provider = icu, locale = 'und-u-kn-true');
--> CREATE COLLATION
CREATE COLLATION nat (provider = icu, locale = 'de');
--> ERROR 42710
CREATE COLLATION IF NOT EXISTS nat (provider = icu, locale = 'de');
--> CREATE COLLATION
CREATE SCHEMA sorting;
--> CREATE SCHEMA
CREATE COLLATION sorting.nat (provider = 'icu', locale = '@colCaseFirst=upper;colNumeric=yes', deterministic = true);
--> CREATE COLLATION
CREATE COLLATION phone (provider = icu, locale = 'de@collation=phonebook');
--> CREATE COLLATION
CREATE COLLATION plain (lc_collate = 'C', lc_ctype = 'C');
--> CREATE COLLATION
CREATE COLLATION copied FROM nat;
--> CREATE COLLATION
CREATE COLLATION turkish FROM "tr-x-icu";
--> CREATE COLLATION
CREATE COLLATION bad FROM "default";
--> ERROR 42P17
CREATE COLLATION bad FROM missing;
--> ERROR 42704
CREATE COLLATION bad (provider = icu);
--> ERROR 42P17
CREATE COLLATION bad (provider = other, locale = 'de');
--> ERROR 42P17
CREATE COLLATION bad (locale = 'nowhere');
--> ERROR 22023
CREATE COLLATION bad (locale = 'C', lc_ctype = 'C');
--> ERROR 42601
CREATE COLLATION bad (locale = 'C', deterministic = false);
--> ERROR 0A000
CREATE COLLATION bad (colour = 'red');
--> ERROR 42601
COMMENT ON COLLATION nat IS 'numbers by value';
--> COMMENT
ALTER COLLATION nat OWNER TO CURRENT_USER;
--> ALTER COLLATION
SELECT collname, collprovider, colliculocale, collcollate, obj_description(oid, 'pg_collation'), pg_collation_is_visible(oid), oid::regcollation::text FROM pg_collation WHERE collnamespace <> 11;
--> SELECT 6 (collname 19, collprovider 18, colliculocale 25, collcollate 25, obj_description 25, pg_collation_is_visible 16, oid 25)
--> ["copied","i","und-u-kn-true",null,null,"t","copied"]
--> ["nat","i","@colCaseFirst=upper;colNumeric=yes",null,null,"f","sorting.nat"]
--> ["nat","i","und-u-kn-true",null,"numbers by value","t","nat"]
--> ["phone","i","de@collation=phonebook",null,null,"t","phone"]
--> ["plain","c",null,"C",null,"t","plain"]
--> ["turkish","i","tr",null,null,"t","turkish"]
CREATE DOMAIN label AS text COLLATE nat;
--> CREATE DOMAIN
CREATE TABLE nat (a text COLLATE nat, b text CHECK (b COLLATE nat < 'z10'), c label);
--> CREATE TABLE
INSERT INTO nat SELECT s, s, s FROM unnest('{a10,A9,a9,z9}'::text[]) s;
--> INSERT 0 4
CREATE INDEX by_b ON nat (b COLLATE sorting.nat);
--> CREATE INDEX
CREATE VIEW v AS SELECT string_agg(b, ' ' ORDER BY b COLLATE nat) AS s FROM nat;
--> CREATE VIEW
CREATE TABLE derived AS SELECT a FROM nat;
--> SELECT 4
SELECT array_agg(a ORDER BY a), array_agg(b ORDER BY b COLLATE sorting.nat), array_agg(a ORDER BY a COLLATE plain), min(c) FROM nat;
--> SELECT 1 (array_agg 1009, array_agg 1009, array_agg 1009, min 25)
--> ["{a9,A9,a10,z9}","{A9,a9,a10,z9}","{A9,a10,a9,z9}","a9"]
SELECT 'Göbel' < 'Goethe' COLLATE phone, 'Götz' < 'Gof' COLLATE phone, upper('i' COLLATE turkish), upper('ä' COLLATE plain);
--> SELECT 1 (?column? 16, ?column? 16, upper 25, upper 25)
--> ["t","t","İ","ä"]
SELECT 'a' COLLATE nat < 'b' COLLATE copied;
--> ERROR 42P21
SELECT 'a' COLLATE pg_catalog.nat;
--> ERROR 42704
CREATE FUNCTION f() RETURNS bool LANGUAGE plpgsql AS $$DECLARE s text COLLATE sorting.nat := '9'; BEGIN RETURN s < '10'; END$$;
--> CREATE FUNCTION
SELECT f();
--> SELECT 1 (f 16)
--> ["t"]
-- Definitions keep their collation, while a cached query finds the new one.
SELECT '9' < '10' COLLATE nat;
--> SELECT 1 (?column? 16)
--> ["t"]
ALTER COLLATION nat RENAME TO copied;
--> ERROR 42710
ALTER COLLATION nat RENAME TO numeric_order;
--> ALTER COLLATION
CREATE COLLATION nat FROM "C";
--> CREATE COLLATION
SELECT '9' < '10' COLLATE nat;
--> SELECT 1 (?column? 16)
--> ["f"]
ALTER COLLATION numeric_order SET SCHEMA sorting;
--> ALTER COLLATION
ALTER SCHEMA sorting RENAME TO orders;
--> ALTER SCHEMA
ALTER TABLE nat ALTER b TYPE text COLLATE copied;
--> ERROR 0A000
ALTER TABLE nat ALTER a TYPE text COLLATE copied;
--> ALTER TABLE
ALTER TABLE nat ADD d text COLLATE copied;
--> ALTER TABLE
INSERT INTO nat (b) VALUES ('z8');
--> INSERT 0 1
INSERT INTO nat (b) VALUES ('z11');
--> ERROR 23514: new row for relation "nat" violates check constraint "nat_b_check"
SELECT s, pg_get_viewdef('v'), substring(pg_get_indexdef('by_b'::regclass) FROM 'USING.*') FROM v;
--> SELECT 1 (s 25, pg_get_viewdef 25, substring 25)
--> ["a9 A9 a10 z8 z9"," SELECT string_agg(nat.b, ' '::text ORDER BY (nat.b COLLATE orders.numeric_order)) AS s\n   FROM nat;","USING btree (b COLLATE orders.nat)"]
SELECT DISTINCT collation for (a) FROM derived;
--> SELECT 1 (pg_collation_for 25)
--> ["orders.numeric_order"]
SELECT attname, attcollation::regcollation::text FROM pg_attribute WHERE attrelid = 'nat'::regclass AND attnum > 0;
--> SELECT 4 (attname 19, attcollation 25)
--> ["a","copied"]
--> ["b","\"default\""]
--> ["c","orders.numeric_order"]
--> ["d","copied"]
SELECT collation_schema, collation_name FROM information_schema.columns WHERE table_name = 'derived';
--> SELECT 1 (collation_schema 19, collation_name 19)
--> ["orders","numeric_order"]
SELECT classid::regclass::text FROM pg_depend WHERE refobjid = 'orders.numeric_order'::regcollation GROUP BY 1;
--> SELECT 4 (classid 25)
--> ["pg_class"]
--> ["pg_constraint"]
--> ["pg_rewrite"]
--> ["pg_type"]
BEGIN;
--> BEGIN
DROP COLLATION nat, phone;
--> DROP COLLATION
ROLLBACK;
--> ROLLBACK
DROP COLLATION IF EXISTS nat, phone, missing;
--> DROP COLLATION
DROP COLLATION phone;
--> ERROR 42704
DROP COLLATION copied;
--> ERROR 2BP01
DROP COLLATION orders.nat;
--> ERROR 2BP01
DROP COLLATION orders.nat CASCADE;
--> DROP COLLATION
DROP SCHEMA orders;
--> ERROR 2BP01
DROP SCHEMA orders CASCADE;
--> DROP SCHEMA
SELECT to_regclass('v'), to_regclass('by_b'), to_regtype('label');
--> SELECT 1 (to_regclass 2205, to_regclass 2205, to_regtype 2206)
--> [null,null,null]
INSERT INTO nat VALUES ('z11') RETURNING *;
--> INSERT 0 1 (a 25, b 25, d 25)
--> ["z11",null,null]
