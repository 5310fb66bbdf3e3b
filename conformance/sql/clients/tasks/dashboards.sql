-- Queries of the kinds that Grafana, Metabase and DBeaver send. The programs themselves are not run.
\i dump.sql
-- Grafana: the version, the tables and columns of the query builder, and a panel of a time series.
SELECT current_setting('server_version_num')::int / 10000 AS version;
SELECT extversion FROM pg_extension WHERE extname = 'timescaledb';
SELECT CASE WHEN quote_ident(table_schema) IN (
    SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
    FROM generate_series(array_lower(string_to_array(current_setting('search_path'), ','), 1), array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS i,
      string_to_array(current_setting('search_path'), ',') s
  ) THEN quote_ident(table_name) ELSE quote_ident(table_schema) || '.' || quote_ident(table_name) END AS "table"
FROM information_schema.tables WHERE quote_ident(table_schema) NOT IN ('information_schema', 'pg_catalog') ORDER BY 1;
SELECT quote_ident(column_name) AS "column", data_type AS "type" FROM information_schema.columns
WHERE CASE WHEN array_length(parse_ident('shop.orders'), 1) = 2
  THEN quote_ident(table_schema) = (parse_ident('shop.orders'))[1] AND quote_ident(table_name) = (parse_ident('shop.orders'))[2]
  ELSE quote_ident(table_name) = 'shop.orders' END
ORDER BY ordinal_position;
SELECT floor(extract(epoch FROM added) / 300) * 300 AS "time", title AS metric, avg(price) FROM books
WHERE added BETWEEN '2019-01-01T00:00:00Z' AND '2022-01-01T00:00:00.5Z' GROUP BY 1, 2 ORDER BY 1;

-- Metabase: the readable tables, their fields and keys, the enum types, and a grouped question.
WITH readable AS (
  SELECT schemaname, tablename AS name FROM pg_catalog.pg_tables
  UNION SELECT schemaname, viewname FROM pg_catalog.pg_views
  UNION SELECT schemaname, matviewname FROM pg_catalog.pg_matviews
)
SELECT schemaname, name,
  pg_catalog.has_any_column_privilege(current_user, '"' || replace(schemaname, '"', '""') || '"."' || replace(name, '"', '""') || '"', 'select') AS "select",
  pg_catalog.has_table_privilege(current_user, format('%I.%I', schemaname, name), 'delete') AS "delete"
FROM readable WHERE schemaname !~ '^pg_' AND schemaname <> 'information_schema' AND pg_catalog.has_schema_privilege(current_user, schemaname, 'usage') ORDER BY 1, 2;
SELECT n.nspname, c.relname, CASE c.relkind WHEN 'r' THEN 'TABLE' WHEN 'v' THEN 'VIEW' END AS type, d.description
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON c.relnamespace = n.oid
LEFT JOIN pg_catalog.pg_description d ON c.oid = d.objoid AND d.objsubid = 0 AND d.classoid = 'pg_class'::regclass
LEFT JOIN pg_stat_user_tables s ON n.nspname = s.schemaname AND c.relname = s.relname
WHERE n.nspname !~ '^pg_|^information_schema$' AND c.relkind IN ('r', 'p', 'v', 'f', 'm') ORDER BY 3, 1, 2;
SELECT c.column_name, CASE WHEN c.udt_schema IN ('public', 'pg_catalog') THEN format('%s', c.udt_name) ELSE format('"%s"."%s"', c.udt_schema, c.udt_name) END AS type,
  c.ordinal_position - 1 AS position, pk.column_name IS NOT NULL AS pk, c.is_identity <> 'NO' OR c.column_default LIKE '%nextval(%' AS automatic,
  col_description(CAST(CAST(format('%I.%I', CAST(c.table_schema AS text), CAST(c.table_name AS text)) AS regclass) AS oid), c.ordinal_position) AS comment
FROM information_schema.columns c LEFT JOIN (
  SELECT t.table_schema, t.table_name, k.column_name FROM information_schema.table_constraints t
  JOIN information_schema.key_column_usage k USING (constraint_name, table_schema, table_name) WHERE t.constraint_type = 'PRIMARY KEY'
) pk USING (table_schema, table_name, column_name)
WHERE c.table_name IN ('books', 'orders') ORDER BY c.table_name, 3;
SELECT c.conrelid::regclass::text, own.attname, c.confrelid::regclass, other.attname FROM pg_constraint c
JOIN pg_attribute own ON own.attrelid = c.conrelid AND own.attnum = ANY(c.conkey)
JOIN pg_attribute other ON other.attrelid = c.confrelid AND other.attnum = ANY(c.confkey)
WHERE c.contype = 'f'::char ORDER BY 1, 2;
SELECT nspname, typname FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace WHERE t.oid IN (SELECT DISTINCT enumtypid FROM pg_enum) ORDER BY 1;
SELECT CAST(DATE_TRUNC('week', "public"."books"."added" + INTERVAL '1 day') AS date) + INTERVAL '-1 day' AS "added", COUNT(*) AS "count", SUM("Orders"."amount") AS "sum"
FROM "public"."books" LEFT JOIN "shop"."orders" AS "Orders" ON "public"."books"."id" = "Orders"."book"
WHERE "Orders"."status" = CAST('paid' AS "shop"."status") OR "Orders"."status" IS NULL
GROUP BY CAST(DATE_TRUNC('week', "public"."books"."added" + INTERVAL '1 day') AS date) + INTERVAL '-1 day' ORDER BY 1 ASC LIMIT 2000;

-- DBeaver: the navigator, the properties of a table, and the editing of a row.
SELECT current_schema(), session_user;
SELECT n.nspname, d.description FROM pg_catalog.pg_namespace n
LEFT OUTER JOIN pg_catalog.pg_description d ON d.objoid = n.oid AND d.objsubid = 0 AND d.classoid = 'pg_namespace'::regclass
WHERE nspname IN ('public', 'shop') ORDER BY nspname;
SELECT t.typname, c.relkind, format_type(nullif(t.typbasetype, 0), t.typtypmod) AS base, d.description FROM pg_catalog.pg_type t
LEFT OUTER JOIN pg_catalog.pg_type e ON e.oid = t.typelem LEFT OUTER JOIN pg_catalog.pg_class c ON c.oid = t.typrelid
LEFT OUTER JOIN pg_catalog.pg_description d ON t.oid = d.objoid WHERE 'E' IN (t.typcategory, e.typcategory) ORDER BY 1;
SELECT c.relname, c.relkind, pg_catalog.pg_get_expr(c.relpartbound, c.oid), pg_catalog.pg_get_partkeydef(c.oid) FROM pg_catalog.pg_class c
WHERE c.relnamespace = 'shop'::regnamespace AND c.relkind NOT IN ('i', 'I', 'c') ORDER BY 1;
SELECT a.attname, a.attidentity, pg_catalog.pg_get_expr(f.adbin, f.adrelid, true), dependent.objid::regclass FROM pg_catalog.pg_attribute a
LEFT OUTER JOIN pg_catalog.pg_attrdef f ON a.attrelid = f.adrelid AND a.attnum = f.adnum
LEFT OUTER JOIN pg_depend dependent ON dependent.refobjid = a.attrelid AND dependent.deptype = 'i' AND dependent.refobjsubid = a.attnum AND dependent.classid = dependent.refclassid
WHERE NOT a.attisdropped AND a.attnum > 0 AND a.attrelid = 'books'::regclass ORDER BY a.attnum;
SELECT c.relname, i.indkey, i.indisunique, pg_catalog.pg_get_expr(i.indexprs, i.indrelid, true), d.description FROM pg_catalog.pg_index i
JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid LEFT OUTER JOIN pg_catalog.pg_description d ON i.indexrelid = d.objoid
WHERE c.relnamespace = 'shop'::regnamespace ORDER BY 1;
UPDATE shop.orders SET status = 'new'::shop.status, sizes = '{m}' WHERE id = 12;
SELECT x.* FROM shop.orders x ORDER BY id LIMIT 200;
