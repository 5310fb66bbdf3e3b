CREATE EXTENSION citext;
--> CREATE EXTENSION
CREATE EXTENSION hstore;
--> CREATE EXTENSION
CREATE EXTENSION pgcrypto;
--> CREATE EXTENSION
CREATE EXTENSION pg_trgm;
--> CREATE EXTENSION
CREATE EXTENSION unaccent;
--> CREATE EXTENSION
CREATE EXTENSION "uuid-ossp";
--> CREATE EXTENSION
CREATE TABLE t (ip inet PRIMARY KEY, net cidr, mac macaddr, b bit(4) DEFAULT B'1010', v varbit(9), at timetz(1) UNIQUE, p jsonpath, q tsquery, c regconfig);
--> CREATE TABLE
INSERT INTO t VALUES ('10.0.0.9/8', '10.1', '0800.2b01.0203', 5::bit(4), X'1F', '12:00:00.26+02', '$.a[*] ? (@ > 1)', 'a & !b:*', 'german'), ('9.1.1.1', '::ffff:1.2.3.0/120', NULL, DEFAULT, '', '10:00:00.3 UTC', NULL, '', 'pg_catalog.simple'), ('2001:0db8:0:0:1::1', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
--> INSERT 0 3
SELECT * FROM t ORDER BY ip;
--> SELECT 3 (ip 869, net 650, mac 829, b 1560, v 1562, at 1266, p 4072, q 3615, c 3734)
--> ["9.1.1.1","::ffff:1.2.3.0/120",null,"1010","","10:00:00.3+00",null,"","simple"]
--> ["10.0.0.9/8","10.1.0.0/16","08:00:2b:01:02:03","0101","00011111","12:00:00.3+02","$.\"a\"[*]?(@ > 1)","'a' & !'b':*","german"]
--> ["2001:db8::1:0:0:1",null,null,null,null,null,null,null,null]
INSERT INTO t (ip) VALUES ('9.1.1.1/32');
--> ERROR 23505: duplicate key value violates unique constraint "t_pkey"
INSERT INTO t (ip, b) VALUES ('1.1.1.1', '1');
--> ERROR 22026
INSERT INTO t (ip, net) VALUES ('1.1.1.1', '10.0.0.1/8');
--> ERROR 22P02
SELECT ip + 1, ip::text, host(ip), network(ip), net << ip, b & B'0110', b::int, v || b, ~b << 1, at AT TIME ZONE 'UTC', extract(epoch FROM at) FROM t WHERE ip > $1 ORDER BY at \bind ["9.0.0.0"];
--> SELECT 3 (?column? 869, ip 25, host 25, network 650, ?column? 16, ?column? 1560, b 23, ?column? 1562, ?column? 1560, timezone 1266, extract 1700)
--> ["10.0.0.10/8","10.0.0.9/8","10.0.0.9","10.0.0.0/8","t","0100","5","000111110101","0100","10:00:00.3+00","36000.300000"]
--> ["9.1.1.2","9.1.1.1/32","9.1.1.1","9.1.1.1/32","f","0010","10","1010","1010","10:00:00.3+00","36000.300000"]
--> ["2001:db8::1:0:0:2","2001:db8::1:0:0:1/128","2001:db8::1:0:0:1","2001:db8::1:0:0:1/128",null,null,null,null,null,null,null]
SELECT min(ip), max(at), bit_or(b), ('x' || md5('a'))::bit(64)::bigint, pg_typeof(current_time) FROM t;
--> SELECT 1 (min 869, max 1266, bit_or 1560, int8 20, pg_typeof 2206)
--> ["9.1.1.1","10:00:00.3+00","1111","919145239626757800","time with time zone"]
CREATE TABLE users (email citext PRIMARY KEY, nick citext UNIQUE, h hstore DEFAULT '');
--> CREATE TABLE
CREATE TABLE logins (email citext REFERENCES users ON DELETE CASCADE, nick citext REFERENCES users (nick));
--> CREATE TABLE
INSERT INTO users VALUES ('Ann@X', 'Ann', 'a=>1, "b c"=>NULL'), ('bob@x', 'BOB', DEFAULT), ('Cy@x', NULL, hstore(ARRAY[['k', 'v']]));
--> INSERT 0 3
INSERT INTO users VALUES ('ann@x');
--> ERROR 23505: duplicate key value violates unique constraint "users_pkey"
INSERT INTO users VALUES ('ANN@x') ON CONFLICT (email) DO UPDATE SET h['z'] = 't' RETURNING email::text, h::text;
--> INSERT 0 1 (email 25, h 25)
--> ["Ann@X","\"a\"=>\"1\", \"z\"=>\"t\", \"b c\"=>NULL"]
INSERT INTO logins VALUES ('BOB@X', 'ann');
--> INSERT 0 1
DELETE FROM users WHERE nick = 'ANN';
--> ERROR 23503: update or delete on table "users" violates foreign key constraint "logins_nick_fkey" on table "logins"
DELETE FROM users WHERE email = $1 \bind ["Bob@X"];
--> DELETE 1
SELECT count(*) FROM logins;
--> SELECT 1 (count 20)
--> ["0"]
SELECT email LIKE 'a%', email = 'ann@x'::text, email IN ('CY@X', 'd'), replace(email, 'X', 'y'), h -> 'a', h ? 'b c', akeys(h - 'a'::text), to_jsonb(h), hstore_to_json_loose(h), %# h FROM users ORDER BY email;
--> SELECT 2 (?column? 16, ?column? 16, ?column? 16, replace 25, ?column? 25, ?column? 16, akeys 1009, to_jsonb 3802, hstore_to_json_loose 114, ?column? 1009)
--> ["t","f","f","Ann@y","1","t","{z,\"b c\"}","{\"a\": \"1\", \"z\": \"t\", \"b c\": null}","{\"a\": 1, \"z\": true, \"b c\": null}","{{a,1},{z,t},{\"b c\",NULL}}"]
--> ["f","f","t","Cy@y",null,"f","{k}","{\"k\": \"v\"}","{\"k\": \"v\"}","{{k,v}}"]
CREATE TABLE m (id int, a int[][], n numeric(4, 1)[], j jsonb[]);
--> CREATE TABLE
INSERT INTO m VALUES (1, '{{1,2},{3,NULL}}', ARRAY[[1.25, 2], [3, 4]], '{{"[1]"},{2}}'), (2, '{7}', '{1.5}', '{"[1]"}');
--> INSERT 0 2
UPDATE m SET a[2][2] = 9, n[1:1][:] = '{{7,8}}' WHERE id = 1;
--> UPDATE 1
SELECT a, n, j, a[2][1], a[1], n[2:][1], array_dims(n), cardinality(j), 9 = ANY (a), 3 < ALL (n), to_json(n), a::numeric[], a || a, a @> '{3}', array_to_string(n, '/') FROM m ORDER BY a;
--> ERROR 42702
SELECT array_agg(a[1:1]), ARRAY(SELECT ARRAY[id, 0] FROM m ORDER BY id), array_fill(1, '{2,1}') FROM m WHERE id = ANY ($1) \bind ["{{1},{5}}"];
--> SELECT 1 (array_agg 1007, array 1007, array_fill 1007)
--> ["{{{1,2}}}","{{1,0},{2,0}}","{{1},{1}}"]
SELECT ARRAY[[1], [2, 3]];
--> ERROR 2202E
SELECT '{{1},{2,3}}'::int[];
--> ERROR 22P02
SELECT count(DISTINCT ctid) FROM m;
--> SELECT 1 (count 20)
--> ["2"]
INSERT INTO m SELECT * FROM m;
--> INSERT 0 2
DELETE FROM m a USING m b WHERE a.id = b.id AND a.ctid < b.ctid;
--> DELETE 2
DELETE FROM m WHERE ctid IN (SELECT ctid FROM m ORDER BY id LIMIT 1) RETURNING id;
--> DELETE 1 (id 23)
--> ["1"]
UPDATE m SET id = 3 WHERE ctid = ANY (ARRAY(SELECT ctid FROM m FOR UPDATE SKIP LOCKED)) RETURNING id;
--> UPDATE 1 (id 23)
--> ["3"]
CREATE TABLE words (de text COLLATE "de-x-icu" UNIQUE, sv varchar COLLATE "sv-x-icu");
--> CREATE TABLE
INSERT INTO words SELECT w, w FROM unnest('{Zug,ähnlich,Apfel,apfel,zu,NULL}'::text[]) w;
--> INSERT 0 6
SELECT de FROM words ORDER BY de DESC LIMIT 3;
--> SELECT 3 (de 25)
--> [null]
--> ["Zug"]
--> ["zu"]
SELECT string_agg(de, ' ' ORDER BY de), string_agg(de, ' ' ORDER BY sv || ''), string_agg(de, ' ' ORDER BY de COLLATE "C"), min(de), max(de), max(de) < 'b', max(sv) FROM words;
--> SELECT 1 (string_agg 25, string_agg 25, string_agg 25, min 25, max 25, ?column? 16, max 25)
--> ["ähnlich apfel Apfel zu Zug","apfel Apfel zu Zug ähnlich","Apfel Zug apfel zu ähnlich","ähnlich","Zug","f","ähnlich"]
SELECT x, greatest(x, 'B'), rank() OVER (ORDER BY x), COLLATION FOR (x) FROM (SELECT DISTINCT de AS x FROM words LIMIT 9) s WHERE x < 'b';
--> SELECT 3 (x 25, greatest 25, rank 20, pg_collation_for 25)
--> ["Apfel","B","3","\"de-x-icu\""]
--> ["apfel","B","2","\"de-x-icu\""]
--> ["ähnlich","B","1","\"de-x-icu\""]
SELECT de FROM words UNION SELECT 'B' ORDER BY 1;
--> SELECT 7 (de 25)
--> ["ähnlich"]
--> ["apfel"]
--> ["Apfel"]
--> ["B"]
--> ["zu"]
--> ["Zug"]
--> [null]
SELECT b.de FROM words a LEFT JOIN words b ON a.de = b.de GROUP BY 1 ORDER BY 1;
--> SELECT 6 (de 25)
--> ["ähnlich"]
--> ["apfel"]
--> ["Apfel"]
--> ["zu"]
--> ["Zug"]
--> [null]
SELECT x FROM (VALUES ('a' COLLATE "en-x-icu"), ('B')) v (x) ORDER BY x;
--> SELECT 2 (x 25)
--> ["a"]
--> ["B"]
SELECT unnest(array_agg(de)) FROM words ORDER BY 1;
--> SELECT 6 (unnest 25)
--> ["ähnlich"]
--> ["apfel"]
--> ["Apfel"]
--> ["zu"]
--> ["Zug"]
--> [null]
SELECT max(de) OVER (PARTITION BY de) < 'B', lag(de, 0) OVER () < 'B' FROM words;
--> SELECT 6 (?column? 16, ?column? 16)
--> ["f","f"]
--> ["f","f"]
--> ["t","t"]
--> ["t","t"]
--> ["t","t"]
--> [null,null]
SELECT upper('i' COLLATE "tr-x-icu"), 'a' < 'B' COLLATE "und-x-icu";
--> SELECT 1 (upper 25, ?column? 16)
--> ["İ","t"]
SELECT de < sv FROM words;
--> ERROR 42P22
SELECT 'a' COLLATE "C" < 'b' COLLATE "POSIX";
--> ERROR 42P21
SELECT 1 COLLATE "C";
--> ERROR 42804
ALTER TABLE words ALTER de TYPE text COLLATE "nope";
--> ERROR 42704
ALTER TABLE words ALTER de TYPE text;
--> ALTER TABLE
SELECT min(de) FROM words;
--> SELECT 1 (min 25)
--> ["Apfel"]
SELECT digest('a', 'sha1'), hmac('a', 'k', 'md5'), crypt('pä', '$2a$04$RQiOJ.3ELirrXwxIZY8q0O'), crypt('secret', '$1$Szzz0yzz'), length(gen_random_bytes(9)), length(gen_salt('bf')), uuid_generate_v5(uuid_ns_dns(), 'a');
--> SELECT 1 (digest 17, hmac 17, crypt 25, crypt 25, length 23, length 23, uuid_generate_v5 2950)
--> ["\\x86f7e437faa5a7fce15d1ddcb9eaeaea377667b8","\\xddcf3d210049e7135f61affae73731cd","$2a$04$RQiOJ.3ELirrXwxIZY8q0OoZXgkrqlZbbdYPoD/oVzLKNBHG9PlK6","$1$Szzz0yzz$zqHqZparxnJiaead1YMLg1","9","29","4f3f2898-69e3-5a0d-820a-c4e87987dbce"]
SELECT similarity('word', 'two words'), word_similarity('word', 'two words'), strict_word_similarity('word', 'two words'), show_trgm('Cat'), unaccent('Hôtel Øß й');
--> SELECT 1 (similarity 700, word_similarity 700, strict_word_similarity 700, show_trgm 1009, unaccent 25)
--> ["0.36363637","0.8","0.5714286","{\"  c\",\" ca\",\"at \",cat}","Hotel Oss й"]
SELECT 'word' % 'two words';
--> SELECT 1 (?column? 16)
--> ["t"]
SET pg_trgm.similarity_threshold = 0.5;
--> SET
SELECT 'word' % 'two words';
--> SELECT 1 (?column? 16)
--> ["f"]
CREATE TABLE posts (id int PRIMARY KEY, title text, body text);
--> CREATE TABLE
INSERT INTO posts VALUES (1, 'Shoes', 'running shoes for the long-distance runner'), (2, NULL, 'the column user_id, see a@b.org or http://b.org/x?y=1 <i>v1.2.3</i>'), (3, 'Empty', NULL);
--> INSERT 0 3
ALTER TABLE posts ADD COLUMN words tsvector GENERATED ALWAYS AS (setweight(to_tsvector('english', coalesce(title, '')), 'A') || to_tsvector('english', body)) STORED;
--> ALTER TABLE
CREATE INDEX ON posts USING gin (words);
--> CREATE INDEX
ALTER TABLE posts RENAME words TO lexemes;
--> ALTER TABLE
SELECT lexemes FROM posts;
--> SELECT 3 (lexemes 3614)
--> ["'/x?y=1':10 'a@b.org':6 'b.org':9 'b.org/x?y=1':8 'column':2 'id':4 'see':5 'user':3 'v1.2.3':11"]
--> ["'distanc':8 'long':7 'long-dist':6 'run':2 'runner':9 'shoe':1A,3"]
--> [null]
SELECT q, id, ts_rank(lexemes, q), ts_rank_cd(lexemes, q, 33), ts_headline(body, q, 'MaxWords=4, MinWords=2') FROM unnest(ARRAY['-shoes', 'user', '"shoes for the long" or columns', 'shoe run', 'the', '(" - or']) s, websearch_to_tsquery(s) q LEFT JOIN posts ON lexemes @@ q;
--> SELECT 6 (q 3615, id 23, ts_rank 700, ts_rank_cd 700, ts_headline 25)
--> ["!'shoe'","2","0","0","the column"]
--> ["",null,null,null,null]
--> ["",null,null,null,null]
--> ["'shoe' & 'run'","1","0.38143697","0.119350776","<b>running</b> <b>shoes</b>"]
--> ["'shoe' <3> 'long' | 'column'","2","0.020264236","0.041621834","<b>column</b> user"]
--> ["'user'","2","0.06079271","0.041621834","<b>user</b>_id, see a@b.org"]
SELECT id FROM posts WHERE lexemes @@ 'sho:*A & !run:A' AND body @@ 'Runs';
--> SELECT 1 (id 23)
--> ["1"]
SELECT to_tsvector('Die Katzen'), jsonb_to_tsvector('{"cats": [1, "dogs"]}', '"all"');
--> SELECT 1 (to_tsvector 3614, jsonb_to_tsvector 3614)
--> ["'die':1 'katzen':2","'1':3 'cat':1 'dog':5"]
SET default_text_search_config = german;
--> SET
SELECT to_tsvector('Die Katzen'), jsonb_to_tsvector('{"cats": [1, "dogs"]}', '"all"');
--> SELECT 1 (to_tsvector 3614, jsonb_to_tsvector 3614)
--> ["'katz':2","'1':3 'cat':1 'dog':5"]
SELECT to_tsvector('nope', 'a');
--> ERROR 42704
CREATE INDEX ON posts USING gin (to_tsvector(body));
--> ERROR 42P17
SELECT p, jsonb_path_query_array('{"a": [1, 2.50, {"b": "x"}], "d": "2026-01-31 12:00:00+02"}', p, '{"n": 1}', silent => true) FROM unnest(ARRAY['$.a ? (@ > $n)', 'strict $.a[*].b', '$.a[last].keyvalue().key', '-$.a[0 to 1].floor()', '$.a[1] * 2', '$.**.b like_regex "X" flag "i"', '$.d.datetime()', '($.a == "x") is unknown']::jsonpath[]) p;
--> SELECT 8 (p 4072, jsonb_path_query_array 3802)
--> ["$.\"a\"?(@ > $\"n\")","[2.50]"]
--> ["$.\"a\"[last].keyvalue().\"key\"","[\"b\"]"]
--> ["$.\"d\".datetime()","[\"2026-01-31T12:00:00+02:00\"]"]
--> ["($.**.\"b\" like_regex \"X\" flag \"i\")","[true]"]
--> ["($.\"a\" == \"x\") is unknown","[true]"]
--> ["($.\"a\"[1] * 2)","[5.00]"]
--> ["(-$.\"a\"[0 to 1].floor())","[-1, -2]"]
--> ["strict $.\"a\"[*].\"b\"","[]"]
SELECT '[1]' @? '$[1]', '[1]'::jsonb @@ '$[0] == 1', jsonb_path_query_first('[null]', '$[*]');
--> SELECT 1 (?column? 16, ?column? 16, jsonb_path_query_first 3802)
--> ["f","t","null"]
SELECT jsonb_path_query('{}', 'strict $.a');
--> ERROR 2203A
SELECT '$ ? (1)'::jsonpath;
--> ERROR 42601

CREATE TABLE prices (id int PRIMARY KEY, j jsonb DEFAULT '{"p": 0.0}', js jsonb[], p text GENERATED ALWAYS AS (j->>'p') STORED, n int);
--> CREATE TABLE
CREATE UNIQUE INDEX ON prices ((j->>'p'));
--> CREATE INDEX
CREATE INDEX ON prices ((j->'o'->>'q'));
--> CREATE INDEX
CREATE INDEX ON prices USING gin (j);
--> CREATE INDEX
INSERT INTO prices (id, j) VALUES (1, '{"p": 19.90, "o": {"q": 1.0}, "a": [1, [2.50], {"b": 3.00}]}'), (2, '{"p": 19.9}'), (3, '[{"p": 1.10}]') RETURNING j;
--> INSERT 0 3 (j 3802)
--> ["[{\"p\": 1.10}]"]
--> ["{\"a\": [1, [2.50], {\"b\": 3.00}], \"o\": {\"q\": 1.0}, \"p\": 19.90}"]
--> ["{\"p\": 19.9}"]
INSERT INTO prices (id) VALUES (4);
--> INSERT 0 1
INSERT INTO prices (id, j) VALUES (5, '{"p": 19.90}');
--> ERROR 23505: duplicate key value violates unique constraint "prices_expr_idx"
UPDATE prices SET n = 1, js = ARRAY[j];
--> UPDATE 4
UPDATE prices SET j = '{"p": 19.900}' WHERE id = 2;
--> UPDATE 1
UPDATE prices SET j = jsonb_set(j, '{a,0}', '7.70') WHERE id = 1;
--> UPDATE 1
ALTER TABLE prices ADD k jsonb DEFAULT '{"x": 1.50}';
--> ALTER TABLE
ALTER TABLE prices RENAME j TO d;
--> ALTER TABLE
SELECT *, d->>'a', d->'o'->>'q', d #>> '{a,2,b}', d['p'], to_jsonb(prices)->'k' FROM prices ORDER BY id;
--> SELECT 4 (id 23, d 3802, js 3807, p 25, n 23, k 3802, ?column? 25, ?column? 25, ?column? 25, d 3802, ?column? 3802)
--> ["1","{\"a\": [7.70, [2.50], {\"b\": 3.00}], \"o\": {\"q\": 1.0}, \"p\": 19.90}","{\"{\\\"a\\\": [1, [2.50], {\\\"b\\\": 3.00}], \\\"o\\\": {\\\"q\\\": 1.0}, \\\"p\\\": 19.90}\"}","19.90","1","{\"x\": 1.50}","[7.70, [2.50], {\"b\": 3.00}]","1.0","3.00","19.90","{\"x\": 1.50}"]
--> ["2","{\"p\": 19.900}","{\"{\\\"p\\\": 19.9}\"}","19.900","1","{\"x\": 1.50}",null,null,null,"19.900","{\"x\": 1.50}"]
--> ["3","[{\"p\": 1.10}]","{\"[{\\\"p\\\": 1.10}]\"}",null,"1","{\"x\": 1.50}",null,null,null,null,"{\"x\": 1.50}"]
--> ["4","{\"p\": 0.0}","{\"{\\\"p\\\": 0.0}\"}","0.0","1","{\"x\": 1.50}",null,null,null,"0.0","{\"x\": 1.50}"]
SELECT id FROM prices WHERE d->>'p' = '19.90' OR d->>'p' = '0';
--> SELECT 1 (id 23)
--> ["1"]
SELECT id FROM prices WHERE d->'o'->>'q' = '1.0';
--> SELECT 1 (id 23)
--> ["1"]
SELECT id FROM prices WHERE d @> '{"p": 19.9}' ORDER BY id;
--> SELECT 2 (id 23)
--> ["1"]
--> ["2"]
SELECT x->>'p', count(*) FROM (SELECT a.d AS x FROM prices a JOIN prices b USING (n) OFFSET 0) s GROUP BY 1 ORDER BY 1;
--> SELECT 4 (?column? 25, count 20)
--> ["0.0","4"]
--> ["19.90","4"]
--> ["19.900","4"]
--> [null,"4"]
DELETE FROM prices WHERE id = 1;
--> DELETE 1
INSERT INTO prices (id, d) VALUES (5, '{"p": 19.90}');
--> INSERT 0 1

SELECT crypt(repeat(p, n), '$2a$04$abcdefghijklmnopqrstuv') FROM unnest('{a,ü🙂}'::text[]) p, unnest('{0,1,71,72,300}'::int[]) n ORDER BY p, n;
--> SELECT 10 (crypt 25)
--> ["$2a$04$abcdefghijklmnopqrstuubyCG3zY1GIXMyxfivm.ClDiInHzxjiq"]
--> ["$2a$04$abcdefghijklmnopqrstuuMFdJu9yVgmagVAIC24fOZkaFqd3s9JC"]
--> ["$2a$04$abcdefghijklmnopqrstuuMCu.k1vM/ywQwiONaEn3oEMlZoCVBd6"]
--> ["$2a$04$abcdefghijklmnopqrstuuBzzIgyKkz7xMWYSzkIjUSnxEQFQ0WNe"]
--> ["$2a$04$abcdefghijklmnopqrstuuBzzIgyKkz7xMWYSzkIjUSnxEQFQ0WNe"]
--> ["$2a$04$abcdefghijklmnopqrstuubyCG3zY1GIXMyxfivm.ClDiInHzxjiq"]
--> ["$2a$04$abcdefghijklmnopqrstuudW7HF0WxCxCO6XL4Mdnm9aFdAwTjj8q"]
--> ["$2a$04$abcdefghijklmnopqrstuuZRGj2NPh1dKGghoFKkC5sY9MPatta0u"]
--> ["$2a$04$abcdefghijklmnopqrstuuZRGj2NPh1dKGghoFKkC5sY9MPatta0u"]
--> ["$2a$04$abcdefghijklmnopqrstuuZRGj2NPh1dKGghoFKkC5sY9MPatta0u"]
SELECT upper('aä' COLLATE "C"), lower('AÄ' COLLATE "POSIX"), upper('aä' COLLATE "de-x-icu");
--> SELECT 1 (upper 25, lower 25, upper 25)
--> ["Aä","aÄ","AÄ"]
SELECT 'Ä' COLLATE "C" ILIKE 'ä' a, 'Ä' NOT ILIKE 'ä' COLLATE "C" b, 'AÄ' COLLATE "C" ILIKE 'a_' c, 'I' COLLATE "tr-x-icu" ILIKE 'ı' d,
  'Ä' COLLATE "C" ILIKE ANY (ARRAY['ä']) e, 'A'::char(2) COLLATE "C" ILIKE 'a ' f, 'Ä'::varchar COLLATE "C" ILIKE 'ä' ESCAPE '!' g;
--> SELECT 1 (a 16, b 16, c 16, d 16, e 16, f 16, g 16)
--> ["f","t","t","t","f","t","f"]
CREATE TABLE key_options (n int, tags text[], name citext);
--> CREATE TABLE
CREATE INDEX ON key_options USING gin (tags DESC);
--> ERROR 0A000
CREATE INDEX ON key_options USING hash (n ASC);
--> ERROR 0A000
CREATE INDEX ON key_options USING brin (n NULLS FIRST);
--> ERROR 0A000
CREATE UNIQUE INDEX ON key_options (name citext_pattern_ops);
--> CREATE INDEX
INSERT INTO key_options (name) VALUES ('a'), ('A');
--> ERROR 23505: duplicate key value violates unique constraint "key_options_name_idx"
