-- The input and output functions of types.
CREATE TABLE workflows (id uuid DEFAULT uuid_in(md5(random()::text)::cstring), n int);
--> CREATE TABLE
INSERT INTO workflows (n) VALUES (1), (2);
--> INSERT 0 2
ALTER TABLE workflows ADD other uuid DEFAULT uuid_in(overlay(md5(random()::text || ':' || clock_timestamp()::text) placing '4' from 13)::cstring);
--> ALTER TABLE
SELECT count(DISTINCT id), count(DISTINCT other) FROM workflows;
--> SELECT 1 (count 20, count 20)
--> ["2","2"]
SELECT uuid_in(md5('a')::cstring), int4in('12'), textin(int8out(5)), boolout(true), numeric_in('1.50', 0, -1), jsonb_in('{"a":1}'), 'a'::cstring::text;
--> SELECT 1 (uuid_in 2950, int4in 23, textin 25, boolout 2275, numeric_in 1700, jsonb_in 3802, text 25)
--> ["0cc175b9-c0f1-b6a8-31c3-99e269772661","12","5","t","1.50","{\"a\": 1}","a"]
CREATE TYPE mood AS ENUM ('sad');
--> CREATE TYPE
SELECT array_out(ARRAY[[1], [2]]), record_out(ROW(1, 'a b')), enum_out('sad'::mood), regclassout('workflows'), int2send(1::int2), numeric_send(1.5);
--> SELECT 1 (array_out 2275, record_out 2275, enum_out 2275, regclassout 2275, int2send 17, numeric_send 17)
--> ["{{1},{2}}","(1,\"a b\")","sad","workflows","\\x0001","\\x000200000000000100011388"]
SET timezone = 'Asia/Tokyo';
--> SET
SET bytea_output = 'escape';
--> SET
SELECT timestamptz_out('2026-01-01 00:00Z'), timestamptz_in('2026-01-01', 0, -1), byteaout('a');
--> SELECT 1 (timestamptz_out 2275, timestamptz_in 1184, byteaout 2275)
--> ["2026-01-01 09:00:00+09","2026-01-01 00:00:00+09","a"]
SELECT int4in('x');
--> ERROR 22P02
SELECT uuid_in('a'::text);
--> ERROR 42883
CREATE TABLE refused (c cstring);
--> ERROR 42P16
CREATE TABLE refused (c cstring[]);
--> ERROR 42P16
CREATE VIEW refused AS SELECT int4out(1);
--> ERROR 42P16
SELECT proname, pg_get_function_arguments(oid) FROM pg_proc WHERE oid = (SELECT typinput FROM pg_type WHERE typname = 'uuid');
--> SELECT 1 (proname 19, pg_get_function_arguments 25)
--> ["uuid_in","cstring"]
