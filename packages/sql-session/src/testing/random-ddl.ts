import type { Prng } from '@themisdb/base';

// Random schema changes. Some are invalid, and must then fail as they do in PostgreSQL.

/** For each type: its defaults, and conditions on a column `#` of that type. */
const samples: Readonly<Record<string, readonly [defaults: string, conditions: string]>> = {
  int: [
    "0; -1; '7'; 1 + 2 * 3; 2.0",
    '#>=0 and #<>3; # between 1 and 9; # in (1, 2); (# + 1) * 2 < 5000000000; not # % 2 = 0 or # is null; -# < 1.5',
  ],
  bigint: [
    "5; '5'; 5000000000; extract(epoch from now())",
    "# > 0; # not in (1, 2); coalesce(#, 0) < 9; #::text <> ''",
  ],
  smallint: [
    '1; 1::smallint',
    '# >= 0; nullif(#, 0) is not null; greatest(#, 1) = 1; # not between symmetric 2 and 1',
  ],
  'numeric(8,2)': [
    "0; 0.00; '1'; -1.5",
    '# >= 0; round(#, 1) <> 2.50; case when # > 1 then true else # is null end',
  ],
  real: ["1.5; 'NaN'", '# > 0; # * 2 < 1e3'],
  text: [
    "''; 'it''s'; lower('A') || 1; concat('a', 1)",
    "# <> ''; # like 'a%'; length(trim(#)) > 0; # in ('a', 'b'); # ~* '^a'; # is distinct from 'x'",
  ],
  'varchar(9)': [
    "'a'; 'a'::text; null",
    "# <> ''; # in ('a', 'b'); lower(#) = #; substring(# from 1 for 2) not ilike 'x'; position('a' in #) > 0",
  ],
  'char(2)': ["'de'", "# = 'de'; # in ('a', 'b')"],
  bool: ["'f'; true", "#; # is not true; # = 't'"],
  date: [
    "current_date; '2026-1-2'; now()",
    "# > '2000-01-01'; # + 1 < timestamp '2100-01-01'; extract(year from #) > 1",
  ],
  'timestamptz(3)': [
    "now(); current_timestamp(3); now() + interval '1 d'; '2026-01-01 01:00+01'",
    "# > '2000-01-01Z'; (# at time zone 'utc')::date <> '2000-01-01'",
  ],
  'interval day to second': ["interval '90 min'", "# > '1 h'"],
  uuid: ['gen_random_uuid()', '# is not null'],
  jsonb: [
    `'{"b":1,"a":[]}'; jsonb_build_object('a', 1)`,
    `#->>'a' = 'b'; # @> '{}'; (#->'n')::int > 0`,
  ],
  'text[]': ["'{}'; array['a']; array[]::text[]", "'a' = any(#); #[1] <> ''; cardinality(#) < 3"],
  'text COLLATE "de-x-icu"': ["'a'", `# < 'b'; lower(#) <> ''; # COLLATE "C" > 'a'`],
  citext: ["'A'", "# <> 'a'; # in ('a', 'b')"],
  hstore: ["''; 'a=>1'", "# -> 'a' = '1'; # @> 'a=>1'"],
  inet: ["'10.0.0.1/32'", "# << '10.0.0.0/8'; family(#) = 4"],
  cidr: ["'10.1/16'", 'masklen(#) > 8'],
  macaddr: ["'0800.2b01.0203'", "# <> '08-00-2b-01-02-03'"],
  'bit(3)': ["'101'; B'101'", "# <> B'000'"],
  'varbit(5)': ["'1'", 'length(#) > 0'],
  'timetz(2)': ["'10:00+02'", "# > '01:00Z'"],
  tsvector: [
    "'b a'; to_tsvector('english', 'cats')",
    "# @@ 'a & b'; # @@ to_tsquery('simple', 'a')",
  ],
  'int[][]': ["'{{1},{2}}'; array[[1], [2]]", "#[1][1] > 0; # && '{1}'"],
  mood: ["'ok'", "# <> 'sad'; # in ('ok', 'sad')"],
};

/** The keys of GIN and GiST indexes on a column `#`, by its type. */
const invertedKeys: Readonly<Record<string, string>> = {
  text: "gin (# gin_trgm_ops); gin (to_tsvector('english', #))",
  'text COLLATE "de-x-icu"': 'gin (lower(#) gin_trgm_ops); gin (#)',
  jsonb: "gin (#); gin (# jsonb_path_ops); gin ((#->'a'))",
  hstore: 'gin (#)',
  tsvector: 'gin (#); gist (#)',
  'text[]': 'gin (#); gin (id, #)',
  'int[][]': 'gin (#) WITH (fastupdate = off)',
};

/** Queries on the table `@` and its column `#`, with the condition `?`. */
const queries = [
  'select * from @',
  'select id as n, # from @ t where ? order by 1 desc limit 5',
  'select #, count(*), max(id + 1) top from @ group by # having count(distinct id) > 1 order by 2',
  'select distinct p.code, t.id from parent p left join @ t on t.id = p.id and (?), (select 1 as one) o',
  "select id, case when ? then 1 end from @ where exists (select 1 from parent where code = 'a')",
  "with w as (select id from @) select id, 'a' k from w union all select id, code from parent",
  'select row_number() over (partition by # order by id rows between 1 preceding and current row), (select min(code) from parent) from @',
  'select id % 2 as odd, sum(id) filter (where ?) from @ group by id % 2',
];

const tableNames = ['t', '"Mixed Case"', 'app.u', `a_very_long_name_${'x'.repeat(40)}`];

export function randomDdl(prng: Prng, count: number): string[] {
  const tables = new Map<string, Map<string, string>>();
  const either = (list: string): string => prng.pick(list.split(';')).trim();
  const deferrable = (): string => either(';; DEFERRABLE; INITIALLY DEFERRED');
  let n = 0;
  const newColumn = (columns: Map<string, string>): string => {
    const [name, type] = [`c${++n}`, prng.pick(Object.keys(samples))];
    const [preset, condition] = samples[type]!.map((list) => either(list).replaceAll('#', name));
    columns.set(name, type);
    return `${name} ${type} ${either(`; DEFAULT (${preset}); NOT NULL DEFAULT (${preset})`)} ${either(`; CHECK (${condition}); UNIQUE ${deferrable()}`)}`;
  };
  const draw = (): string => {
    const table = prng.pick(tableNames);
    const columns = tables.get(table);
    if (columns === undefined) {
      const made = tables.set(table, new Map()).get(table)!;
      const id = either('int; serial; bigint GENERATED ALWAYS AS IDENTITY (START 5 CACHE 3)');
      return `CREATE ${either(';; UNLOGGED')} TABLE ${table} (id ${id} PRIMARY KEY, ${newColumn(made)}, ${newColumn(made)}) ${either('; WITH (fillfactor = 70)')}`;
    }
    const [column, type] = prng.pick([...columns]);
    const condition = either(samples[type]![1]).replaceAll('#', column);
    const query = prng
      .pick(queries)
      .replace('@', table)
      .replaceAll('#', column)
      .replace('?', condition);
    const alter = `ALTER TABLE ${table}`;
    if (prng.chance(0.3)) return `${alter} ADD ${newColumn(columns)}`;
    if (type in invertedKeys && prng.chance(0.4))
      return `CREATE INDEX ON ${table} USING ${either(invertedKeys[type]!).replace('#', column)}`;
    const createIndex = (unique: string): string => {
      const family = type === 'citext' && unique !== '' ? type : 'varchar';
      return `CREATE ${unique} INDEX ON ${table} (${column} ${either(`; DESC; NULLS FIRST; ${family}_pattern_ops`)}) ${either(`; INCLUDE (id); WITH (fillfactor = 50); WHERE ${condition}`)}`;
    };
    return prng.pick([
      `${alter} ADD CHECK (${condition}) ${either('; NOT VALID; NO INHERIT')}`,
      `${alter} ADD FOREIGN KEY (id) REFERENCES parent ${either('; MATCH FULL; ON DELETE CASCADE; ON UPDATE RESTRICT')} ${deferrable()} ${either('; NOT VALID')}`,
      `${alter} ADD UNIQUE ${either('; NULLS NOT DISTINCT')} (${column}) ${either('; INCLUDE (id)')} ${deferrable()}`,
      `${alter} ADD g${++n} numeric GENERATED ALWAYS AS (id * 1.5) STORED`,
      `${alter} ALTER ${column} ${either('SET NOT NULL; DROP DEFAULT; SET STATISTICS 50; SET STORAGE PLAIN; SET (n_distinct = 3)')}`,
      `${alter} ${either(`DROP ${column} CASCADE; REPLICA IDENTITY FULL; SET (autovacuum_enabled = false); RESET (fillfactor)`)}`,
      createIndex(either('; UNIQUE')),
      `CREATE INDEX ON ${table} ${either(`USING hash (id); ((${condition})); (abs(id), (id + 1), (id - 1))`)}`,
      `CREATE TABLE l${n} (LIKE ${table} ${either('; INCLUDING ALL')})`,
      `CREATE VIEW v${n} AS ${query}`,
      `CREATE MATERIALIZED VIEW app.m${n} AS ${query} ${either('; WITH NO DATA')}`,
      `CREATE SEQUENCE s${n} ${either('; AS int CACHE 4; INCREMENT -2 CYCLE')}`,
      `COMMENT ON ${either(`TABLE ${table}; COLUMN ${table}.${column}; TYPE mood; SCHEMA app`)} IS 'note ${n}'`,
    ]);
  };
  return [
    'CREATE SCHEMA app',
    ...['citext', 'hstore', 'pg_trgm', 'btree_gin'].map((name) => `CREATE EXTENSION ${name}`),
    "CREATE TYPE mood AS ENUM ('sad', 'ok')",
    'CREATE TABLE parent (id int PRIMARY KEY, code text)',
    ...Array.from({ length: count }, draw),
  ];
}
