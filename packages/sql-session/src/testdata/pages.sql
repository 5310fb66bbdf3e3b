-- The forms that the optimizer moves, merges or evaluates once, at the edges of its rules.
CREATE TABLE teams (id int PRIMARY KEY, code int UNIQUE, name text);
--> CREATE TABLE
CREATE TABLE notes (id int PRIMARY KEY, team int, author int, created int, price numeric);
--> CREATE TABLE
CREATE TABLE replies (id int PRIMARY KEY, note int, author int, price numeric);
--> CREATE TABLE
CREATE INDEX ON notes (created, author);
--> CREATE INDEX
INSERT INTO teams SELECT i, nullif(i % 8 / 5 * i, 0), 't' || i FROM generate_series(1, 8) i;
--> INSERT 0 8
INSERT INTO notes SELECT i, nullif(i % 10, 3), nullif(i % 7, 0), 200 - i, i % 4 * 1.0 FROM generate_series(1, 120) i;
--> INSERT 0 120
INSERT INTO replies SELECT i, nullif(i * 3 % 130, 6), nullif(i % 5, 0), i % 3 * 1.00 FROM generate_series(1, 200) i;
--> INSERT 0 200

-- Joins after LIMIT
SELECT n.id, t.name FROM notes n LEFT JOIN teams t ON t.id = n.team ORDER BY n.author, n.id LIMIT 4 OFFSET 2;
--> SELECT 4 (id 23, name 25)
--> ["15","t5"]
--> ["22","t2"]
--> ["29",null]
--> ["36","t6"]
SELECT n.id, t.name FROM notes n LEFT JOIN teams t ON t.id = n.team ORDER BY t.name DESC NULLS LAST, n.id LIMIT 3;
--> SELECT 3 (id 23, name 25)
--> ["8","t8"]
--> ["18","t8"]
--> ["28","t8"]
SELECT n.id FROM notes n LEFT JOIN teams t ON t.id = n.team WHERE t.name IS NULL ORDER BY n.id LIMIT 4;
--> SELECT 4 (id 23)
--> ["3"]
--> ["9"]
--> ["10"]
--> ["13"]
SELECT n.id, t.id IS NULL FROM notes n LEFT JOIN teams t ON t.code IS NOT DISTINCT FROM n.team ORDER BY n.id LIMIT 6;
--> SELECT 6 (id 23, ?column? 16)
--> ["1","t"]
--> ["2","t"]
--> ["3","f"]
--> ["3","f"]
--> ["3","f"]
--> ["3","f"]
SELECT n.id, r.note FROM notes n LEFT JOIN replies r ON r.note = n.id ORDER BY n.id LIMIT 6;
--> SELECT 6 (id 23, note 23)
--> ["1","1"]
--> ["2","2"]
--> ["2","2"]
--> ["3","3"]
--> ["3","3"]
--> ["4","4"]
SELECT n.id, t.name, u.name FROM notes n LEFT JOIN teams t ON t.id = n.team LEFT JOIN teams u ON u.code = t.id ORDER BY n.id LIMIT 3 OFFSET 3;
--> SELECT 3 (id 23, name 25, name 25)
--> ["4","t4",null]
--> ["5","t5","t5"]
--> ["6","t6","t6"]
SELECT n.id, u.name FROM notes n LEFT JOIN teams t ON t.id = n.team LEFT JOIN teams u ON u.code = t.id ORDER BY t.name DESC NULLS LAST, n.id LIMIT 2;
--> SELECT 2 (id 23, name 25)
--> ["8",null]
--> ["18",null]
SELECT n.id, c.count FROM notes n LEFT JOIN LATERAL (SELECT count(*) FROM replies WHERE note = n.id) c ON c.count > 1 ORDER BY n.id LIMIT 4;
--> SELECT 4 (id 23, count 20)
--> ["1",null]
--> ["2","2"]
--> ["3","2"]
--> ["4",null]
SELECT n.id, c.count > 0 FROM notes n LEFT JOIN LATERAL (SELECT count(*) FROM replies WHERE note = n.id GROUP BY ROLLUP (note)) c ON true ORDER BY n.id LIMIT 3;
--> SELECT 3 (id 23, ?column? 16)
--> ["1","t"]
--> ["1","t"]
--> ["2","t"]
SELECT n.id, s.x * 0 FROM notes n LEFT JOIN LATERAL (SELECT generate_series(1, 2) x FROM teams WHERE id = n.team) s ON true ORDER BY n.id LIMIT 4;
--> SELECT 4 (id 23, ?column? 23)
--> ["1","0"]
--> ["1","0"]
--> ["2","0"]
--> ["2","0"]
SELECT n.id, s.x FROM notes n LEFT JOIN LATERAL (SELECT n.id x UNION ALL SELECT n.id) s ON true ORDER BY n.id LIMIT 4;
--> SELECT 4 (id 23, x 23)
--> ["1","1"]
--> ["1","1"]
--> ["2","2"]
--> ["2","2"]
SELECT n.id, t.name, count(*) OVER () FROM notes n LEFT JOIN teams t ON t.id = n.team ORDER BY n.id LIMIT 2;
--> SELECT 2 (id 23, name 25, count 20)
--> ["1","t1","120"]
--> ["2","t2","120"]
SELECT n.author, t.name FROM notes n LEFT JOIN teams t ON t.id = n.author WHERE n.id < 16 ORDER BY n.author FETCH FIRST 1 ROW WITH TIES;
--> SELECT 3 (author 23, name 25)
--> ["1","t1"]
--> ["1","t1"]
--> ["1","t1"]
SELECT count(*) FROM notes n LEFT JOIN LATERAL (SELECT count(*) FROM replies WHERE note = n.id) c ON true;
--> SELECT 1 (count 20)
--> ["120"]

-- Lateral lookups
SELECT n.id, t.* FROM notes n LEFT JOIN LATERAL (SELECT name, 1 AS one, coalesce(code, 0) FROM teams WHERE id = n.team LIMIT 1) t ON true WHERE n.id IN (2, 3, 5, 9) ORDER BY 1;
--> SELECT 4 (id 23, name 25, one 23, coalesce 23)
--> ["2","t2","1","0"]
--> ["3",null,null,null]
--> ["5","t5","1","5"]
--> ["9",null,null,null]
SELECT count(*), count(t.name) FROM notes n LEFT JOIN LATERAL (SELECT name FROM teams WHERE id = n.team LIMIT 0) t ON true;
--> SELECT 1 (count 20, count 20)
--> ["120","0"]
SELECT count(*), count(t.name) FROM notes n LEFT JOIN LATERAL (SELECT name FROM teams WHERE id = n.team LIMIT 1 OFFSET 1) t ON true;
--> SELECT 1 (count 20, count 20)
--> ["120","0"]
SELECT count(*), count(t.name) FROM notes n LEFT JOIN LATERAL (SELECT name FROM teams WHERE id >= n.team LIMIT 1) t ON true;
--> SELECT 1 (count 20, count 20)
--> ["120","96"]
SELECT count(*), count(t.name) FROM notes n LEFT JOIN LATERAL (SELECT name FROM teams WHERE code IS NULL AND n.id > 0 LIMIT 2) t ON true;
--> SELECT 1 (count 20, count 20)
--> ["240","240"]
SELECT count(t.name) FROM notes n LEFT JOIN LATERAL (SELECT name FROM teams WHERE id = n.team LIMIT -1) t ON true;
--> ERROR 2201W

-- EXISTS as a set
SELECT count(*), sum(id) FROM notes n WHERE author = 1 OR EXISTS (SELECT FROM replies WHERE note = n.id AND author = 2);
--> SELECT 1 (count 20, sum 20)
--> ["37","2273"]
SELECT count(*), sum(id) FROM notes n WHERE author = 1 OR NOT EXISTS (SELECT FROM replies WHERE author = n.author);
--> SELECT 1 (count 20, sum 20)
--> ["69","4251"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR EXISTS (SELECT FROM replies WHERE author = n.author AND note = n.team);
--> SELECT 1 (count 20, sum 20)
--> ["11","518"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR EXISTS (SELECT FROM replies WHERE price = n.price AND n.team > 4);
--> SELECT 1 (count 20, sum 20)
--> ["44","2577"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR EXISTS (SELECT FROM replies WHERE note = n.id AND author > n.author);
--> SELECT 1 (count 20, sum 20)
--> ["21","1197"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR EXISTS (SELECT FROM replies WHERE note = n.id OFFSET 1);
--> SELECT 1 (count 20, sum 20)
--> ["67","3562"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR EXISTS (SELECT count(*) FROM replies WHERE note = n.id);
--> SELECT 1 (count 20, sum 20)
--> ["120","7260"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR EXISTS (SELECT FROM replies r LEFT JOIN teams t ON t.id = n.team WHERE note = n.id AND t.id IS NULL);
--> SELECT 1 (count 20, sum 20)
--> ["38","2247"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR EXISTS (SELECT FROM teams t WHERE t.id = n.team AND EXISTS (SELECT FROM replies WHERE author = t.id));
--> SELECT 1 (count 20, sum 20)
--> ["36","2064"]
SELECT count(*), sum(id) FROM notes n WHERE id < 3 OR (author NOT IN (SELECT author FROM replies WHERE note = n.id));
--> SELECT 1 (count 20, sum 20)
--> ["69","4126"]
SELECT e, count(*) FROM (SELECT EXISTS (SELECT FROM replies WHERE author = n.author) e FROM notes n) s GROUP BY e ORDER BY e;
--> SELECT 2 (e 16, count 20)
--> ["f","51"]
--> ["t","69"]

-- OFFSET
SELECT * FROM notes ORDER BY created LIMIT 2 OFFSET 30;
--> SELECT 2 (id 23, team 23, author 23, created 23, price 1700)
--> ["90","0","6","110","2.0"]
--> ["89","9","5","111","1.0"]
SELECT n FROM notes n WHERE author > 2 ORDER BY created DESC LIMIT 2 OFFSET 30;
--> SELECT 2 (n enum)
--> ["(54,4,5,146,2.0)"]
--> ["(55,5,6,145,3.0)"]
SELECT id, created + author FROM notes WHERE team > 2 ORDER BY created LIMIT 2 OFFSET 30;
--> SELECT 2 (id 23, ?column? 23)
--> ["69","137"]
--> ["68","137"]
SELECT n.id, n.created, (SELECT name FROM teams WHERE id = n.team) FROM notes n ORDER BY created LIMIT 2 OFFSET 25;
--> SELECT 2 (id 23, created 23, name 25)
--> ["95","105","t5"]
--> ["94","106","t4"]
SELECT sum(price), max(created) FROM (SELECT * FROM notes ORDER BY id LIMIT 5 OFFSET 21) s;
--> SELECT 1 (sum 1700, max 23)
--> ["8.0","178"]
SELECT * FROM notes ORDER BY id LIMIT 2 OFFSET 500;
--> SELECT 0 (id 23, team 23, author 23, created 23, price 1700)

-- Stable functions
CREATE FUNCTION shown(anyelement) RETURNS text STABLE LANGUAGE sql AS $$SELECT (SELECT $1::text)$$;
--> CREATE FUNCTION
SELECT shown(x) FROM (VALUES (1.0), (1.00), (1), (1.0), (NULL), ('NaN')) v (x);
--> SELECT 6 (shown 25)
--> ["1"]
--> ["1.0"]
--> ["1.0"]
--> ["1.00"]
--> ["NaN"]
--> [null]
SELECT shown(x) FROM (VALUES (0::float8), ('-0'), ('NaN'), ('Infinity'), ('-Infinity'), (NULL), (0)) v (x);
--> SELECT 7 (shown 25)
--> ["-0"]
--> ["-Infinity"]
--> ["0"]
--> ["0"]
--> ["Infinity"]
--> ["NaN"]
--> [null]
SELECT shown(x) FROM (VALUES (interval '1 day'), ('24 hours'), ('1 day')) v (x);
--> SELECT 3 (shown 25)
--> ["1 day"]
--> ["1 day"]
--> ["24:00:00"]
SELECT shown(x) FROM (VALUES (ARRAY['a,b']), (ARRAY['a', 'b']), (ARRAY['null']), (ARRAY[NULL])) v (x);
--> SELECT 4 (shown 25)
--> ["{NULL}"]
--> ["{\"a,b\"}"]
--> ["{\"null\"}"]
--> ["{a,b}"]
CREATE FUNCTION setting(int) RETURNS text STABLE LANGUAGE sql AS $$SELECT (SELECT current_setting('app.n'))$$;
--> CREATE FUNCTION
SELECT set_config('app.n', i::text, false), setting(i / 10) FROM generate_series(1, 3) i;
--> SELECT 3 (set_config 25, setting 25)
--> ["1","1"]
--> ["2","2"]
--> ["3","3"]
CREATE FUNCTION counted(int) RETURNS bigint STABLE LANGUAGE sql AS $$SELECT count(*) FROM teams$$;
--> CREATE FUNCTION
CREATE FUNCTION added(int) RETURNS bigint LANGUAGE sql AS $$INSERT INTO teams VALUES ($1); SELECT counted(i) FROM generate_series(0, 0) i$$;
--> CREATE FUNCTION
SELECT added(i), counted(i / 100) FROM generate_series(11, 13) i;
--> SELECT 3 (added 20, counted 20)
--> ["10","8"]
--> ["11","8"]
--> ["9","8"]
SELECT counted(0 / (3 - i)) FROM generate_series(1, 3) i LIMIT 2;
--> SELECT 2 (counted 20)
--> ["11"]
--> ["11"]
