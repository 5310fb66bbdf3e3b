-- Control characters and the spaces of Unicode are data in the text form of a value.
CREATE EXTENSION hstore;
--> CREATE EXTENSION
CREATE TYPE pair AS (a text, b text[]);
--> CREATE TYPE
CREATE TABLE characters AS SELECT n, chr(n) || 'x' || chr(n) AS t FROM (SELECT generate_series(1, 32) UNION ALL VALUES (127), (133), (160), (8232), (12288), (65279)) AS v (n);
--> SELECT 38
SELECT n FROM characters WHERE ARRAY[t, chr(n)]::text::text[] IS DISTINCT FROM ARRAY[t, chr(n)];
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE ARRAY[[t], [t]]::text::varchar[]::text[] IS DISTINCT FROM ARRAY[[t], [t]];
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE ROW(t, ARRAY[t])::pair::text::pair IS DISTINCT FROM ROW(t, ARRAY[t])::pair;
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE ARRAY[ROW(t, ARRAY[t])::pair]::text::pair[] IS DISTINCT FROM ARRAY[ROW(t, ARRAY[t])::pair];
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE hstore(t, t)::text::hstore -> t IS DISTINCT FROM t;
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE n NOT IN (9, 10, 11, 12, 13, 32) AND (t || '=>' || t)::hstore -> t IS DISTINCT FROM t;
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE n NOT IN (9, 10, 11, 12, 13, 32) AND tsvector_to_array(t::tsvector) <> ARRAY[t];
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE n NOT IN (9, 10, 11, 12, 13, 32) AND NOT t::tsvector @@ t::tsquery;
--> SELECT 0 (n 23)
SELECT n FROM characters WHERE jsonb_path_query_first(jsonb_build_object(t, 1), ('$.' || to_json(t)::text)::jsonpath::text::jsonpath) IS NULL;
--> SELECT 0 (n 23)
SELECT E'{\x1b[0m, b\t}'::text[], cardinality(E'{\x01}'::text[]), cardinality(E'{\f}'::text[]);
--> SELECT 1 (text 1009, cardinality 23, cardinality 23)
--> ["{\u001b[0m,b}","1","0"]
