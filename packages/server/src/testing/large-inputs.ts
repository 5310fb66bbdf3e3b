// Legal inputs of any size, for `stalls.system.test.ts`.

/**
 * Repeats each `⟨part⟩` of a template `count` times, and each `⟪part⟫` at most 300 times. Within a part, `#` is the
 * number of the repetition. `§` is the count itself.
 */
export function expand(template: string, count: number): string {
  return template
    .replaceAll('§', String(count))
    .replace(/[⟨⟪](.*?)[⟩⟫]/gs, (match, part: string) => {
      const length = match.startsWith('⟪') ? Math.min(count, 300) : count;
      const pieces = part.split('#');
      return pieces.length === 1
        ? part.repeat(length)
        : Array.from({ length }, (_, i) => pieces.join(String(i))).join('');
    });
}

/** The count with which the expansion of a template has almost that many bytes. */
export function countFor(template: string, bytes: number): number {
  const parts = template.match(/(?<=⟨).*?(?=⟩)/gs);
  if (parts === null) return template.includes('§') ? 2 ** 28 : 300;
  return Math.floor(bytes / Buffer.byteLength(parts.join('').replaceAll('#', '1000000')));
}

/** Each input gets a new database with these objects. The role `r` exists too. */
export const schema = `CREATE TABLE t (id int PRIMARY KEY, n int, s text, j jsonb); INSERT INTO t VALUES (-1, 1, 'a');
  CREATE FUNCTION spin(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql
    AS 'DECLARE s int := 0; BEGIN FOR i IN 1..10 LOOP s := s + n; END LOOP; RETURN s; END'`;

const wide = 'CREATE TABLE u (⟨c# int,⟩ n int)';
const tables = '⟪CREATE TABLE t# (n int);⟫';
const condition = '⟨n = # OR ⟩true';
const handler = `CREATE FUNCTION h() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'`;

export const statements: readonly string[] = [
  // Tables and indexes
  'CREATE TEMP TABLE u (⟨c# int GENERATED ALWAYS AS (spin(n + 1)) STORED,⟩ n int)',
  'CREATE TABLE u (⟨CHECK (spin(n) > -#),⟩ n int); INSERT INTO u VALUES (1)',
  `CREATE TABLE u (n int CHECK (${condition})); INSERT INTO u VALUES (1)`,
  'CREATE TABLE u (n int[] DEFAULT ARRAY[⟨#,⟩0]); INSERT INTO u DEFAULT VALUES',
  `CREATE TABLE u (j jsonb DEFAULT '[⟨{},⟩0]')`,
  'CREATE TABLE u (⟨c# int UNIQUE,⟩ n int)',
  'CREATE TABLE u (⟨c# serial,⟩ n int)',
  'CREATE TABLE u (n int ⟨REFERENCES t ⟩)',
  `${wide}; CREATE TABLE v (LIKE u INCLUDING ALL); TABLE information_schema.columns`,
  'CREATE TABLE u AS SELECT ⟨# AS c#,⟩ 1 AS n',
  'CREATE TABLE u (n int) PARTITION BY LIST (n); CREATE TABLE p PARTITION OF u FOR VALUES IN (⟨#,⟩-1)',
  'CREATE TABLE u (n int) PARTITION BY LIST (n); ⟪CREATE TABLE p# PARTITION OF u FOR VALUES IN (#);⟫ ALTER TABLE u ADD m int; CREATE INDEX ON u (n); UPDATE u SET m = 1; DROP TABLE u',
  'ALTER TABLE t ⟨ADD c# int DEFAULT #,⟩ ADD m int',
  'ALTER TABLE t ⟨ALTER n SET DEFAULT #,⟩ ADD m int',
  `${wide}; ALTER TABLE u ⟨ALTER c# TYPE bigint,⟩ DROP n; ALTER TABLE u ⟨DROP c#,⟩ ADD n int`,
  `${wide}; ALTER TABLE u ⟨ALTER c# SET NOT NULL, ALTER c# DROP NOT NULL, ALTER c# SET STATISTICS 1, ALTER c# SET STORAGE PLAIN, ALTER c# SET (n_distinct = 1), ALTER c# RESET (n_distinct),⟩ ADD m int`,
  'ALTER TABLE t ⟨ADD CONSTRAINT c# CHECK (n > -#) NOT VALID, VALIDATE CONSTRAINT c#,⟩ ADD m int; ALTER TABLE t ⟨DROP CONSTRAINT c#,⟩ DROP m',
  'CREATE TABLE u (⟨c# int NOT NULL,⟩ n int NULL); ALTER TABLE u ⟨ALTER c# ADD GENERATED ALWAYS AS IDENTITY,⟩ ADD a int; ALTER TABLE u ⟨ALTER c# SET INCREMENT 2,⟩ ADD b int; ALTER TABLE u ⟨ALTER c# DROP IDENTITY,⟩ DROP n',
  'CREATE TABLE u (⟨c# int GENERATED ALWAYS AS (n) STORED,⟩ n int); ALTER TABLE u ⟨ALTER c# DROP EXPRESSION,⟩ ADD m int',
  'CREATE TABLE u (id int PRIMARY KEY NOT DEFERRABLE INITIALLY IMMEDIATE, n int CONSTRAINT c REFERENCES t DEFERRABLE INITIALLY DEFERRED); ALTER TABLE u ⟨ALTER CONSTRAINT c DEFERRABLE,⟩ ADD m int',
  `ALTER TABLE t ⟨ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY, NO FORCE ROW LEVEL SECURITY, DISABLE ROW LEVEL SECURITY, DISABLE TRIGGER ALL, ENABLE TRIGGER ALL, REPLICA IDENTITY FULL, SET (fillfactor = 50), RESET (fillfactor), CLUSTER ON t_pkey, SET WITHOUT CLUSTER, ALTER s SET COMPRESSION pglz,⟩ SET TABLESPACE pg_default, SET ACCESS METHOD heap, SET UNLOGGED`,
  'CREATE TABLE u (⟨EXCLUDE USING gist (r WITH &&) WHERE (n = #),⟩ n int, r int4range)',
  'CREATE TABLE u (n int) PARTITION BY LIST (n); CREATE TABLE p (n int); ALTER TABLE u ATTACH PARTITION p FOR VALUES IN (⟨#,⟩-1); ALTER TABLE u DETACH PARTITION p',
  'CREATE INDEX ON t (⟨spin(n + #),⟩ n); REINDEX TABLE t',
  `CREATE INDEX ON t (n) WHERE ${condition}; SELECT FROM t WHERE ${condition}`,
  `${tables} GRANT ALL ON ALL TABLES IN SCHEMA public TO r; TRUNCATE ⟪t#,⟫ t; DROP TABLE ⟪t#,⟫ t`,
  'TRUNCATE ⟨t,⟩ t',
  'DROP TABLE IF EXISTS ⟨t#,⟩ t',
  `COMMENT ON TABLE t IS '⟨a⟩'`,
  'CREATE SEQUENCE q /*⟨a⟩*/; ALTER SEQUENCE q RESTART; CHECKPOINT',
  // Each kind of object can be named in a long list.
  [
    'INDEX',
    'SEQUENCE',
    'VIEW',
    'MATERIALIZED VIEW',
    'TYPE',
    'DOMAIN',
    'COLLATION',
    'FUNCTION',
    'PROCEDURE',
    'ROUTINE',
    'PUBLICATION',
  ]
    .map((kind) => `DROP ${kind} IF EXISTS ⟨o#,⟩ o`)
    .join('; '),
  `CREATE TYPE c AS (⟨c# int,⟩ n int); ALTER TYPE c RENAME ATTRIBUTE n TO m; ALTER TYPE c ⟨DROP ATTRIBUTE c#,⟩ ADD ATTRIBUTE n int`,
  `CREATE DOMAIN d AS int CONSTRAINT c CHECK (true); COMMENT ON CONSTRAINT c ON DOMAIN d IS '⟨a⟩'; COMMENT ON CONSTRAINT t_pkey ON t IS '⟨a⟩'; COMMENT ON DATABASE work IS '⟨a⟩'`,
  // Views
  'CREATE VIEW v AS SELECT ⟨spin(n + #) AS c#,⟩ n FROM t',
  `CREATE VIEW v AS SELECT FROM t WHERE ${condition}; TABLE v; SELECT pg_get_viewdef('v')`,
  'CREATE MATERIALIZED VIEW v AS VALUES ⟨(#),⟩(0); REFRESH MATERIALIZED VIEW v',
  '⟪CREATE VIEW v# AS TABLE t;⟫ ALTER TABLE t RENAME n TO m; CREATE SCHEMA s; ALTER TABLE t SET SCHEMA s; DROP TABLE s.t CASCADE',
  // Types
  `CREATE TYPE e AS ENUM (⟨'v#',⟩ 'a'); ALTER TYPE e ADD VALUE 'b' BEFORE 'v0'`,
  'CREATE TYPE c AS (⟨c# int,⟩ n int); ALTER TYPE c OWNER TO r',
  'CREATE DOMAIN d AS int ⟨CHECK (spin(VALUE) > -#) ⟩; ALTER DOMAIN d SET NOT NULL; SELECT 1::d',
  `CREATE AGGREGATE a (int) (sfunc = array_append, stype = int[], initcond = '{⟨1,⟩1}')`,
  // Stored code
  `CREATE FUNCTION f(n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN ⟨n := n + 1;⟩ RETURN n; END'; SELECT f(1)`,
  `CREATE FUNCTION f() RETURNS int LANGUAGE sql AS '⟨SELECT n + # FROM t;⟩'`,
  `CREATE FUNCTION f(n int) RETURNS bool LANGUAGE sql AS 'SELECT ${condition}'; SELECT f(1)`,
  `CREATE FUNCTION f(n int) RETURNS bool RETURN ${condition}; SELECT f(1)`,
  'CREATE PROCEDURE p() BEGIN ATOMIC ⟨SELECT n + # FROM t;⟩ END; CALL p()',
  'ALTER FUNCTION spin ⟨SET app.s# = 1 ⟩',
  `DO 'DECLARE ⟨v# int;⟩ BEGIN END'`,
  `DO 'DECLARE n int; BEGIN PERFORM ARRAY[⟨n,⟩n]; END'`,
  `${handler}; CREATE TRIGGER h BEFORE UPDATE ON t FOR EACH ROW WHEN (⟨NEW.n = # OR ⟩true) EXECUTE FUNCTION h(⟨#,⟩0); UPDATE t SET n = 2; DROP TRIGGER h ON t`,
  // Schemas, databases and replication
  'CREATE SCHEMA s ⟪CREATE TABLE t# (n int) ⟫; ALTER SCHEMA s RENAME TO z; DROP SCHEMA z CASCADE',
  'CREATE DATABASE extra /*⟨a⟩*/',
  'DROP DATABASE IF EXISTS ⟨a⟩',
  'ALTER DATABASE work SET search_path = ⟨s#,⟩ public; ALTER DATABASE work ALLOW_CONNECTIONS true',
  'CREATE EXTENSION hstore; ALTER EXTENSION hstore UPDATE; DROP EXTENSION IF EXISTS ⟨e#,⟩ hstore',
  'CREATE PUBLICATION p; ALTER PUBLICATION p SET TABLE ⟨t,⟩ t',
  `BEGIN; CREATE SUBSCRIPTION s CONNECTION 'host=a' PUBLICATION ⟨p#,⟩ p WITH (connect = false); ALTER SUBSCRIPTION s SET (slot_name = NONE); ALTER SUBSCRIPTION s OWNER TO CURRENT_USER; DROP SUBSCRIPTION s; COMMIT`,
  // Access
  `${wide}; GRANT SELECT (⟨c#,⟩ n) ON u TO r`,
  'GRANT SELECT ON ⟨t,⟩ t TO ⟨r,⟩ r',
  'ALTER DEFAULT PRIVILEGES FOR ROLE ⟨r,⟩ r GRANT ALL ON TABLES TO ⟨r,⟩ r',
  `CREATE POLICY p ON t USING (${condition}); ALTER POLICY p ON t TO ⟨r,⟩ r; DROP POLICY p ON t`,
  'CREATE ROLE a IN ROLE ⟨r,⟩ r; GRANT ⟨r,⟩ r TO ⟨a,⟩ a; DROP ROLE IF EXISTS ⟨a#,⟩ a',
  `ALTER ROLE r PASSWORD 'correct horse⟨ä⟩'`,
  'ALTER ROLE r SET search_path = ⟨s#,⟩ public',
  'REASSIGN OWNED BY ⟨r,⟩ r TO r; DROP OWNED BY ⟨r,⟩ r',
  // Sessions
  '⟨RESET app.n;⟩ SHOW ALL; DISCARD PLANS',
  'BEGIN; LOCK ⟨t,⟩ t; COMMIT',
  'ANALYZE ⟨t,⟩ t',
  'CREATE TABLE u (n int CONSTRAINT c UNIQUE DEFERRABLE); SET CONSTRAINTS ⟨c,⟩ c DEFERRED',
  `⟪LISTEN c#; NOTIFY c#;⟫ UNLISTEN *`,
  'PREPARE p (⟨int,⟩ int) AS SELECT $1; EXECUTE p (⟨#,⟩ 0); DEALLOCATE p',
  'BEGIN; DECLARE c CURSOR WITH HOLD FOR VALUES ⟨(#),⟩(0); COMMIT; FETCH ALL c; CLOSE c',
  `COPY (SELECT FROM t WHERE ${condition}) TO STDOUT`,
  `COPY (SELECT '⟨"⟩') TO STDOUT (FORMAT csv)`,
  // Queries
  'INSERT INTO t VALUES ⟨(#),⟩(-2)',
  'INSERT INTO t VALUES ⟨(# + 1),⟩(-2)',
  'MERGE INTO t USING (SELECT) s ON true ⟨WHEN MATCHED AND n = # THEN UPDATE SET n = 1 ⟩',
  'UPDATE t SET n = CASE n ⟨WHEN # THEN 1 ⟩END',
  'DELETE FROM t WHERE (id, n) IN (⟨(#, 1),⟩(0, 0))',
  'SELECT FROM t WHERE id IN (⟨#,⟩0)',
  `EXPLAIN SELECT FROM t WHERE ${condition}`,
  'SELECT FROM t WHERE ⟨id > # AND ⟩true',
  'SELECT FROM t WHERE ⟨EXISTS (SELECT FROM t u WHERE u.n = t.n + #) AND ⟩true',
  'SELECT FROM t GROUP BY ⟨n + #,⟩ n ORDER BY ⟨n + #,⟩ n',
  'SELECT ⟨sum(n) OVER (ORDER BY n + #),⟩ 1 FROM t',
  '⟨SELECT n + # FROM t UNION ⟩SELECT 1',
  'SELECT FROM t ⟨JOIN t t# USING (n) ⟩',
  'WITH ⟨w# AS (SELECT n FROM t),⟩ w AS (SELECT) TABLE w',
  `SELECT '[⟨{"a":1.0},⟩1]'::jsonb`,
  `SELECT ARRAY[⟨'1e99999'::numeric,⟩1]`,
  // Short statements that compute large values
  `SELECT repeat('ä', §)`,
  `SELECT ⟪a,⟫ 1 FROM array_fill(0.1::float8, ARRAY[§]) a`,
  `COPY (SELECT a, a, a, a FROM array_fill(0.1::float8, ARRAY[§]) a) TO STDOUT`,
  `COPY (SELECT repeat(E'\\t', §)) TO STDOUT`,
  `SELECT string_agg('a', ',') IS NULL, json_agg(n) IS NULL, jsonb_agg(n) IS NULL, array_agg(ARRAY[n]) IS NULL FROM generate_series(1, §) n`,
  `SELECT jsonb_object_agg('k' || n, n) IS NULL FROM generate_series(1, §) n`,
];

/** The names of kinds that occur in the sources, but in no statement that is supported. */
export const withoutInput: readonly string[] = [
  // The beginnings of other names
  'AT_Set',
  'AT_Drop',
  // These have only a word for the message that refuses them.
  'OBJECT_FDW',
  'OBJECT_LARGEOBJECT',
  'OBJECT_OPCLASS',
  'OBJECT_OPFAMILY',
  'OBJECT_STATISTIC_EXT',
];

const entity = '{"_key": "k", "list": [⟨{"a":#},⟩1], "s": "a"}';
const text = '{"_key": "k", "s": "⟨w# ⟩"}';
const aql = [
  '{"query": "RETURN [⟨{a:#},⟩1]"}',
  '{"query": "FOR d IN docs ⟨FILTER d.a# > 1 ⟩RETURN d"}',
];
const aqlWithValues =
  '{"query": "FOR d IN docs FILTER d._key IN @a RETURN @a", "params": {"a": [⟨"k#",⟩"k"]}}';
const filter = '"filter": {"n": [⟨#,⟩1]}';
const rule = '{"rule": {"properties": {"n": {"enum": [⟨#,⟩-1]}}}}';
const columns = '[⟨{"name": "c#", "type": "int"},⟩{"name": "m", "type": "int"}]';

/** The requests that fill the database of `bodies`. */
export const collections: readonly (readonly [path: string, json: object])[] = [
  ['/collections', { name: 'docs' }],
  ['/collections', { name: 'edges', type: 'edge' }],
  ['/collections', { name: 'series', model: 'timeseries' }],
  ['/collections', { name: 'vectors', model: 'vector', vector: { field: 'v', dimension: 2 } }],
  ['/collections/vectors/indexes', { type: 'text', fields: ['s'] }],
  ['/entity/vectors', { s: 'w1 w2', v: [1, 2], n: 1 }],
  ['/entity/docs', { _key: 'k', n: 1 }],
  ['/ts/put', { collection: 'series', series: [{ tags: { a: 'a' }, times: [1], values: [1] }] }],
];

/** For each route that takes data, bodies in which a list or a text grows. */
export const bodies: Readonly<Record<string, readonly string[]>> = {
  'POST /entity/vectors': ['{"v": [1, 2], "s": "⟨w# ⟩"}'],
  'PUT /entity/docs/k?return_new=true': [entity, text],
  'PATCH /entity/t/-1?return_new=true': ['{"j": [⟨{"a#":1.0},⟩1]}'],
  'POST /batch/get': ['{"items": [⟨"docs/k#",⟩"docs/k"]}'],
  'POST /batch/put': [
    `{"items": [⟨{"collection": "docs", "entity": {"a": [${'{},'.repeat(500)}#]}},⟩{"ref": "docs/k", "entity": {}}]}`,
    '{"items": [⟨{"collection": "t", "entity": {"id": -1}},⟩{"ref": "docs/k", "entity": {}}]}',
  ],
  'POST /erasures': ['{"collection": "docs", "key": "k⟨w⟩", "dry_run": true}'],
  'POST /batch/delete': ['{"items": [⟨"docs/k#",⟩"docs/k"]}'],
  'POST /collections/docs/import?on_duplicate=update': [entity, '⟨\n⟩{}', '⟪x\n⟫{}'],
  'POST /query/aql': [
    ...aql,
    aqlWithValues,
    '{"query": "RETURN (1..§)[* RETURN {a: CURRENT / 3}]"}',
    '{"query": "RETURN 1", "options": {"optimizer": {"rules": [⟨"-all",⟩"+all"]}}}',
  ],
  'POST /query/aql/explain': [...aql, aqlWithValues],
  'POST /query/aql/profile': aql,
  'POST /query/aql/parse': aql,
  'POST /query/sql': [
    '{"query": "SELECT $1::timestamptz[]", "params": [[⟨"2026-01-01",⟩null]]}',
    '{"query": "SELECT $1::jsonb", "params": [[⟨{"a":1.0},⟩null]]}',
    '{"query": "SELECT $1::int[] IS NULL, $2::int[] IS NULL, $3::int[] IS NULL", "params": [[⟨1,⟩1], [⟨1,⟩1], [⟨1,⟩1]]}',
    '{"query": "SELECT n, now() FROM generate_series(1, §) n"}',
    '{"query": "SELECT a, a, a FROM array_fill(now(), ARRAY[§]) a"}',
  ],
  'POST /v1/execute': ['{"shard_key": "a", "query": "RETURN @a", "params": {"a": [⟨[],⟩1]}}'],
  'POST /live': [
    `{"subscribe": [⟨{"id": "#", "query": "RETURN [#${',1'.repeat(50)}]"},⟩{"id": "last", "query": "RETURN 1"}]}`,
    '{"subscribe": [{"id": "last", "query": "RETURN (1..§)[* RETURN {}]"}]}',
    '{"subscribe": [{"id": "last", "query": "RETURN @a", "params": {"a": [⟨{},⟩1]}}]}',
  ],
  'POST /graphql': [
    '{"query": "{ ⟨a#: t { id } ⟩}"}',
    '{"query": "{ ⟨t { id } ⟩}"}',
    '{"query": "{ __schema { types { inputFields { type { inputFields { ⟨a#: name ⟩} } } } } }"}',
    '{"query": "query ($a: [Int!]) { t(where: {id: {_in: $a}}) { id } }", "variables": {"a": [⟨#,⟩1]}}',
  ],
  'POST /collections': [
    `{"name": "c", "model": "relational", "columns": ${columns}}`,
    `{"name": "c", "schema": ${rule}}`,
  ],
  'PATCH /collections/t': [`{"addColumns": ${columns}}`],
  'PUT /collections/docs/schema': ['{"rule": {"anyOf": [⟨{"pattern": "a#"},⟩{}]}}'],
  'POST /collections/docs/indexes': ['{"fields": ["⟨a.⟩a"]}'],
  'POST /graphs': [
    '{"name": "g", "edgeDefinitions": [{"collection": "edges", "from": [⟨"docs",⟩"docs"], "to": ["docs"]}]}',
  ],
  'POST /graph/traverse': ['{"start": "docs/k", "edges": ["edges"], "edge_type": "⟨a⟩"}'],
  'POST /graph/shortest-path': [
    '{"start": "docs/k", "target": "docs/k", "edges": ["edges"], "weight": "⟨a.⟩a"}',
  ],
  'POST /analyzers': [
    '{"name": "a", "type": "text", "properties": {"locale": "en", "stopwords": [⟨"w#",⟩"a"]}}',
  ],
  'POST /search/fulltext': [
    '{"collection": "vectors", "query": "⟨word# ⟩w1", "match": "any", "fuzzy": true, "highlight": true}',
    `{"collection": "vectors", "query": "w1", ${filter}}`,
  ],
  'POST /vector/search': [
    '{"collection": "vectors", "embedding": [1, 2], "filter": {⟨"a#": 1,⟩"n": 1}}',
  ],
  'POST /search/hybrid': [
    `{"collection": "vectors", "query": "⟨w# ⟩", "embedding": [1, 2], ${filter}}`,
  ],
  'POST /ts/put': [
    '{"collection": "series", "series": [{"times": [⟨#,⟩0], "values": [⟨1,⟩1]}]}',
    '{"collection": "series", "series": [⟨{"tags": {"a": "#"}, "times": [1], "values": [1]},⟩{"times": [1], "values": [1]}]}',
  ],
  'POST /ts/query': ['{"collection": "series", "tags": {"a": [⟨"#",⟩"a"]}}'],
  'POST /ts/aggregate': [
    '{"collection": "series", "functions": [⟨"sum",⟩"max"], "every": "P1D", "timezone": "Europe/Berlin", "fill": "null", "from": 0, "to": 86400000000}',
  ],
};
