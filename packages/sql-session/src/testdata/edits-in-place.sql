CREATE EXTENSION IF NOT EXISTS hstore;
--> CREATE EXTENSION
CREATE TABLE kept (n int, a int[], j jsonb);
--> CREATE TABLE
CREATE FUNCTION same(int[]) RETURNS int[] LANGUAGE plpgsql AS 'BEGIN RETURN $1; END';
--> CREATE FUNCTION
CREATE FUNCTION spoil(a int[]) RETURNS int LANGUAGE plpgsql AS 'BEGIN a[1] := -1; a := a || -2; RETURN a[1]; END';
--> CREATE FUNCTION
CREATE FUNCTION copies(a int[]) RETURNS SETOF text LANGUAGE plpgsql AS $$ DECLARE b int[]; c int[]; d int[]; e int[]; f int[]; r record; x int; BEGIN a[1] := 1; b := a; a[1] := 2; c := same(a); a[1] := 3; r := ROW(a, 1); a[1] := 4; d := a || 9; d[1] := spoil(a); a[1] := 5; SELECT a INTO e; a[1] := 6; f := coalesce(a, b); a := 0 || a; FOREACH x IN ARRAY a LOOP a := a || x; a[2] := 7; END LOOP; a := a || a; a[2:3] := a; RETURN NEXT concat_ws(' ', a, b, c, d, e, f, r); END $$;
--> CREATE FUNCTION
SELECT copies(a), a FROM (VALUES ('{0,0}'::int[]), ('{8}')) v (a);
--> SELECT 2 (copies 25, a 1007)
--> ["{0,0,7,0,6,0,0,7,0,0,6,0} {1,0} {2,0} {-1,0,9} {5,0} {6,0} (\"{3,0}\",1)","{0,0}"]
--> ["{0,0,7,6,0,7,0,6} {1} {2} {-1,9} {5} {6} ({3},1)","{8}"]
CREATE FUNCTION growing(OUT a int[], OUT j jsonb) RETURNS SETOF record LANGUAGE plpgsql AS $$ BEGIN FOR i IN 1..3 LOOP a[i] := i; j['k'][i] := i; RETURN NEXT; a[1] := -i; INSERT INTO kept VALUES (i, a, j); END LOOP; END $$;
--> CREATE FUNCTION
SELECT * FROM growing();
--> SELECT 3 (a 1007, j 3802)
--> ["{-1,2}","{\"k\": [null, 1, 2]}"]
--> ["{-2,2,3}","{\"k\": [null, 1, 2, 3]}"]
--> ["{1}","{\"k\": [null, 1]}"]
SELECT * FROM kept ORDER BY n;
--> SELECT 3 (n 23, a 1007, j 3802)
--> ["1","{-1}","{\"k\": [null, 1]}"]
--> ["2","{-2,2}","{\"k\": [null, 1, 2]}"]
--> ["3","{-3,2,3}","{\"k\": [null, 1, 2, 3]}"]
CREATE FUNCTION grid() RETURNS text LANGUAGE plpgsql AS $$ DECLARE m numeric(4,1)[] := array_fill(0, '{2,2}'); n numeric[]; o numeric[]; BEGIN m[1][1] := 1.26; n := m || '{5,6}'::numeric[]; m[1][2] := 2; o := m[1:1]; m[1][1] := m[1][2] + 0.55; m := m || m; m[3][1] := 9; m[1:2][2:2] := '{{7},{8}}'; RETURN concat_ws(' ', m, n, o); END $$;
--> CREATE FUNCTION
SELECT grid();
--> SELECT 1 (grid 25)
--> ["{{2.6,7.0},{0.0,8.0},{9.0,2.0},{0.0,0.0}} {{1.3,0.0},{0.0,0.0},{5,6}} {{1.3,2.0}}"]
CREATE FUNCTION nested() RETURNS text LANGUAGE plpgsql AS $$ DECLARE j jsonb := '{}'; k jsonb; l jsonb; BEGIN j['a']['x'] := '1'; k := j->'a'; j['a']['x'] := '2'; l := j || '{"c": 1}'; j['a']['y'] := '3'; j['self'] := j; j['self']['a']['x'] := '4'; j := jsonb_set(j, '{b}', j->'a'); j := jsonb_set(j, '{b,x}', '5'); j := j - 'self'; j := j #- '{a,y}'; j := j || '[1]'; j[0]['a']['x'] := '6'; j := jsonb_insert(j, '{0}', j->0); j[0]['a']['x'] := '7'; j := j - 2; j := jsonb_set(jsonb_build_array(j, j), '{0,0,a}', '8'); RETURN concat_ws(' ', j, k, l); END $$;
--> CREATE FUNCTION
SELECT nested();
--> SELECT 1 (nested 25)
--> ["[[{\"a\": 8, \"b\": {\"x\": 5, \"y\": 3}}, {\"a\": {\"x\": 6}, \"b\": {\"x\": 5, \"y\": 3}}], [{\"a\": {\"x\": 7}, \"b\": {\"x\": 5, \"y\": 3}}, {\"a\": {\"x\": 6}, \"b\": {\"x\": 5, \"y\": 3}}]] {\"x\": 1} {\"a\": {\"x\": 2}, \"c\": 1}"]
CREATE FUNCTION pairs() RETURNS text LANGUAGE plpgsql AS $$ DECLARE h hstore; g hstore; j jsonb; BEGIN h['a'] := '1'; g := h; h['a'] := '2'; j := h::jsonb; h := h || hstore('b', h->'a'); h := h - 'a'::text; RETURN concat_ws(' ', h, g, j, h ? 'b'); END $$;
--> CREATE FUNCTION
SELECT pairs();
--> SELECT 1 (pairs 25)
--> ["\"b\"=>\"2\" \"a\"=>\"1\" {\"a\": \"2\"} t"]
CREATE DOMAIN short AS int[] CHECK (cardinality(VALUE) < 3);
--> CREATE DOMAIN
CREATE FUNCTION failing() RETURNS text LANGUAGE plpgsql AS $$ DECLARE s short := '{}'; v varchar(2)[]; m int[] := '{{1}}'; j jsonb := '{"a": [1]}'; BEGIN BEGIN FOR i IN 1..5 LOOP s[i] := i; END LOOP; EXCEPTION WHEN check_violation THEN NULL; END; BEGIN LOOP s := s || 1; END LOOP; EXCEPTION WHEN check_violation THEN NULL; END; v[1] := 'a'; BEGIN v[2] := 'long'; EXCEPTION WHEN others THEN NULL; END; BEGIN v := v || 'long'::varchar; EXCEPTION WHEN others THEN NULL; END; m[1][1] := 2; BEGIN m[2][1] := 3; EXCEPTION WHEN others THEN NULL; END; j['a'][0] := '2'; BEGIN j['a'][0]['b'] := '3'; EXCEPTION WHEN others THEN NULL; END; RETURN concat_ws(' ', s, v, m, j); END $$;
--> CREATE FUNCTION
SELECT failing();
--> SELECT 1 (failing 25)
--> ["{1,2} {a} {{2}} {\"a\": [2]}"]
CREATE FUNCTION nulls() RETURNS text LANGUAGE plpgsql AS $$ DECLARE a int[]; j jsonb := '[]'; BEGIN a := a || 1; a[4] := 4; a := a || NULL::int[]; j := j || '1'; j := j || NULL; RETURN concat_ws(' ', a, j IS NULL); END $$;
--> CREATE FUNCTION
SELECT nulls();
--> SELECT 1 (nulls 25)
--> ["{1,NULL,NULL,4} t"]
CREATE FUNCTION fronts() RETURNS text LANGUAGE plpgsql AS $$ DECLARE a int[]; b int[] := '{1}'; c int[]; m int[] := '{{1,2}}'; n int[]; BEGIN a := b || a; a := ARRAY[2] || a; c := a; a := b || a; b[1] := 9; a := a || a; a := '{}'::int[] || a; c := a || c; a[1] := 7; m := ARRAY[3, 4] || m; n := m; m := '{{5,6}}'::int[] || m; m[3][1] := 0; b := array_fill(8, '{2000}') || b; b := ARRAY[6] || b; RETURN concat_ws(' ', a, b[1:2], b[2001:2002], c, m, n); END $$;
--> CREATE FUNCTION
SELECT fronts();
--> SELECT 1 (fronts 25)
--> ["{7,2,1,1,2,1} {6,8} {8,9} {1,2,1,1,2,1,2,1} {{5,6},{3,4},{0,2}} {{3,4},{1,2}}"]
CREATE FUNCTION json_fronts() RETURNS text LANGUAGE plpgsql AS $$ DECLARE j jsonb := '1'; k jsonb; o jsonb := '{"a": {"x": 1}}'; p jsonb; q jsonb := '{"a": 0, "b": {"y": 2}}'; h hstore := 'a=>NULL'; g hstore; BEGIN j := '2' || j; j := '[3, [4]]' || j; k := j; j := '{"a": 5}' || j; j := j->2 || j; j[3][0] := '6'; o := q || o; p := o; o := '{"c": null}' || o; o := '{"c": 1}' || o; o['b']['y'] := '3'; o := o->'b' || o; o := '[7]' || o; h := 'a=>1, b=>2' || h; g := h; h := 'c=>3' || h; RETURN concat_ws(' ', j, k, o, p, q, h, g); END $$;
--> CREATE FUNCTION
SELECT json_fronts();
--> SELECT 1 (json_fronts 25)
--> ["[4, {\"a\": 5}, 3, [6], 2, 1] [3, [4], 2, 1] [7, {\"a\": {\"x\": 1}, \"b\": {\"y\": 3}, \"c\": null, \"y\": 3}] {\"a\": {\"x\": 1}, \"b\": {\"y\": 2}} {\"a\": 0, \"b\": {\"y\": 2}} \"a\"=>NULL, \"b\"=>\"2\", \"c\"=>\"3\" \"a\"=>NULL, \"b\"=>\"2\""]
CREATE FUNCTION gaps() RETURNS text LANGUAGE plpgsql AS $$ DECLARE a int[] := '{1}'; b int[]; BEGIN a[2] := 2; b := a; a[5] := 5; a[3] := NULL; a[1] := a[5]; BEGIN a[NULL] := 0; EXCEPTION WHEN null_value_not_allowed THEN b[1] := 0; END; RETURN concat_ws(' ', a, b); END $$;
--> CREATE FUNCTION
SELECT gaps();
--> SELECT 1 (gaps 25)
--> ["{5,2,NULL,NULL,5} {0,2}"]
CREATE FUNCTION new_arrays() RETURNS text LANGUAGE plpgsql AS $$ DECLARE j jsonb := '{}'; BEGIN j['a'][-3] := '1'; j['b'][-1]['c'] := '2'; BEGIN j['a'][-3] := '0'; EXCEPTION WHEN invalid_parameter_value THEN NULL; END; RETURN j; END $$;
--> CREATE FUNCTION
SELECT new_arrays();
--> SELECT 1 (new_arrays 25)
--> ["{\"a\": [1], \"b\": [{\"c\": 2}]}"]
