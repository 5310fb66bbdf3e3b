import {
  buildClientSchema,
  executeSync,
  getIntrospectionQuery,
  parse,
  validateSchema,
} from 'graphql';
import { expect, test } from 'vitest';
import type { ValueObject } from '@themisdb/base';
import {
  embeddedCaller,
  makeDatabase,
  Session,
  unrestricted,
  type Database,
} from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { parseJson } from '@themisdb/protocol';
import type { QueryStats } from '@themisdb/query';
import { loadSqlParser } from '@themisdb/sql';
import { embeddedSql, SqlEngine } from '@themisdb/sql-session';
import { byEffort, longTest, sampleByEffort } from '@themisdb/testing/effort';
import { GraphqlEngine, runMutation, runQuery } from './index.ts';

await loadSqlParser();

// eslint-disable-next-line typescript/no-explicit-any
type Run = (query: string, variables?: ValueObject) => Promise<any>;

function withTables(
  script: string,
  body: (run: Run, db: Database, queries: QueryStats[]) => Promise<void>,
): Promise<void> {
  const queries: QueryStats[] = [];
  return withDatabase(
    { shards: 3, onFinish: ({ stats }) => void queries.push(stats) },
    async ({ open }) => {
      const db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
      for (const statement of script.split(';')) await db.sql(statement);
      const session = new Session(open, embeddedCaller('default', unrestricted));
      const engine = new GraphqlEngine();
      const run: Run = async (query, variables) => {
        queries.length = 0;
        const roots = await engine.prepare(session, { query, variables });
        const text =
          engine.typeOf({ query }) === 'query'
            ? await runQuery(session, roots)
            : (await runMutation(session, roots)).value;
        return (parseJson(text) as ValueObject)['data'];
      };
      await body(run, db, queries);
      expect(validateSchema(buildClientSchema(await run(getIntrospectionQuery())))).toEqual([]);
    },
  );
}

const family = (parents: number): string => `CREATE TABLE parents (id int PRIMARY KEY);
  CREATE TABLE kids (id int PRIMARY KEY, parent_id int REFERENCES parents, n int, cost numeric, name text, born timestamptz, tags text[]);
  INSERT INTO parents SELECT generate_series(1, ${parents});
  INSERT INTO kids SELECT g, nullif(g % ${parents}, 0), nullif(g % 3, 0), g * 2.5, nullif('K' || g, 'K2'), date '2020-01-01' + g, ARRAY['t' || g % 2] FROM generate_series(1, ${2 * parents}) g`;

const parentCount = byEffort(100, 1000);

test(
  'a nested query over many parents runs one plan, which reads each row a few times at most',
  longTest,
  () =>
    withTables(family(parentCount), async (run, _, queries) => {
      const { parents } = await run(
        '{ parents(order_by: { id: asc }) { kids(order_by: { id: asc }) { id parent { id } } } }',
      );
      expect(parents).toHaveLength(parentCount);
      expect(parents[0]).toEqual({
        kids: [1, parentCount + 1].map((id) => ({ id, parent: { id: 1 } })),
      });
      expect(queries).toHaveLength(1);
      expect(queries[0]!.scannedFull + queries[0]!.scannedIndex).toBeLessThan(10 * parentCount);
    }),
);

test('filters select the same rows as SQL', () =>
  withTables(family(4), async (run, db) => {
    for (const [where, sql] of Object.entries({
      'n: { _lt: 2 }': 'n < 2',
      'n: { _neq: 2 }': 'n <> 2',
      'n: { _nin: [1] }, id: { _gte: 3 }': 'n NOT IN (1) AND id >= 3',
      '_or: [{ n: { _is_null: true } }, { id: { _in: [1, 2] } }]': 'n IS NULL OR id IN (1, 2)',
      '_not: { _or: [{ n: { _eq: 1 } }, { name: { _like: "K5" } }] }':
        "NOT (n = 1 OR name LIKE 'K5')",
      '_not: { tags: { _has: "t1" } }': "'t1' <> ALL (tags)",
      '_not: { _not: { n: { _is_null: false } } }': 'n IS NOT NULL',
      '_or: []': 'false',
      '_not: { id: { _gt: 2 } }': 'NOT id > 2',
      'cost: { _gt: "9" }': 'cost > 9',
      'cost: { _in: [5, "7.50"] }': 'cost IN (5, 7.5)',
      'name: { _like: "%" }': "name LIKE '%'",
      'name: { _ilike: "k1" }': "name ILIKE 'k1'",
      'born: { _lte: "2020-01-03T23:00:00-01:00" }': "born <= '2020-01-04'",
      'tags: { _has: "t1" }': "'t1' = ANY (tags)",
      '_not: { parent: {} }': 'parent_id IS NULL',
      'parent: { kids: { id: { _eq: 5 } } }': 'parent_id = 1',
    }))
      expect
        .soft(
          (await run(`{ kids(where: { ${where} }, order_by: { id: asc }) { id } }`)).kids,
          where,
        )
        .toEqual((await db.sql(`SELECT id FROM kids WHERE ${sql} ORDER BY id`)).rows);
  }));

/** For each type: values in SQL, and operands that both languages accept. */
const samples: Record<string, [stored: string, operands?: string]> = {
  citext: ['Ann|ann|bob|Zed', 'ANN'],
  'char(3)': ['a|a!|b', 'a|a     |abcd'],
  'varchar(2)': ['a|B|ab', 'abc'],
  'text COLLATE "de-x-icu"': ['Z|ä|a|b'],
  numeric: ['1.0|1.00|9|10|NaN', '1'],
  'numeric(4,1)': ['1.5|-2|10', '1.54|100000'],
  'numeric(30,2)': ['9|10|-1', '9.001'],
  real: ['0.1|-2|3'],
  interval: ['1 day|24 hours|1 mon|2 days', 'PT48H'],
  inet: ['10.0.0.1|9.0.0.1|::1', '9.0.0.1/32'],
  timetz: ['10:00+02|09:00+00'],
  timestamptz: ['2020-01-01|0044-03-15 BC|infinity', '2020-01-01|2020-01-01T01:00:00+01:00'],
  date: ['2020-01-01|12345-01-01|-infinity'],
  bytea: ['a|ab|Z'],
  bool: ['t|f'],
  mood: ['sad|ok|happy'],
  'mood[]': ['{sad}|{happy}|{sad,NULL}|{sad,ok}'],
  'numeric[]': ['{1.0}|{1}|{10}|{9}'],
  jsonb: ['1.0|"a"|true|[2]|{"a":null}|{}|null'],
  pair: ['(10,a)|(9,b)|(9,B)'],
};

test.each(sampleByEffort(Object.entries(samples), 2))(
  'a column of %s compares as in SQL',
  (type, [stored, more]) =>
    withTables(
      `CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy'); CREATE TYPE pair AS (z numeric, a citext);
    CREATE TABLE t (id serial PRIMARY KEY, v ${type}); CREATE INDEX ON t (v);
    INSERT INTO t (v) VALUES (NULL), ('${stored.replaceAll('|', "'), ('")}'), (NULL)`,
      async (run, db) => {
        const select = async (rest: string) => (await db.sql(`SELECT id FROM t ${rest}`)).rows;
        const query =
          'query ($where: t__where, $order: [t__order!] = { id: asc }, $after: String, $limit: Int) { t(where: $where, order_by: $order, after: $after, limit: $limit) { id _cursor } }';
        const ids = (rows: ValueObject[]) => rows.map(({ id }) => ({ id }));
        const first = (await run('{ t_by_pk(id: 2) { v } }')).t_by_pk.v;
        for (const [operand, text] of [
          [first, stored.split('|')[0]],
          ...(more?.split('|') ?? []).map((each) => [each, each]),
        ]) {
          const value = type === 'pair' ? `'${text}'::pair` : `'${text}'`;
          for (const [where, sql] of [
            [{ v: { _eq: operand } }, `v = ${value}`],
            [{ v: { _gt: operand } }, `v > ${value}`],
            [{ v: { _in: [operand] } }, `v = ${value}`],
            [{ v: { _nin: [operand] } }, `v <> ${value}`],
            [{ _not: { v: { _gte: operand }, id: { _gt: 1 } } }, `NOT (v >= ${value} AND id > 1)`],
          ] as [ValueObject, string][])
            expect
              .soft(ids((await run(query, { where })).t), sql)
              .toEqual(await select(`WHERE ${sql} ORDER BY id`));
        }
        for (const v of ['asc', 'desc']) {
          const expected = await select(`ORDER BY v ${v}, id ${v}`);
          const given = { where: {}, order: [{ v }] };
          const { t: all } = await run(query, given);
          expect(ids(all)).toEqual(expected);
          for (const [i, { _cursor: after }] of all.entries())
            expect(ids((await run(query, { ...given, after, limit: 2 })).t)).toEqual(
              expected.slice(i + 1, i + 3),
            );
        }
      },
    ),
);

test('keys, relationships and pages compare as in SQL, through indexes', longTest, () =>
  withTables(
    `CREATE TABLE users (mail citext PRIMARY KEY); CREATE TABLE posts (id int PRIMARY KEY, mail citext REFERENCES users, span interval, n int);
    CREATE INDEX ON posts (mail); CREATE INDEX ON posts (span); CREATE INDEX ON posts (n); INSERT INTO users SELECT 'U' || generate_series(1, 600);
    INSERT INTO posts SELECT g, 'u' || g, g * interval '1 hour', g FROM generate_series(1, 600) g`,
    async (run, db, queries) => {
      const cheap = async (field: string) => {
        const { found } = await run(`{ found: ${field} }`);
        expect.soft(queries[0]!.scannedFull + queries[0]!.scannedIndex, field).toBeLessThan(150);
        return found;
      };
      expect(
        await cheap('users_by_pk(mail: "u7") { posts { id users_by_mail { mail } } }'),
      ).toEqual({ posts: [{ id: 7, users_by_mail: { mail: 'U7' } }] });
      expect(await cheap('posts_count(where: { span: { _in: ["P1D", "P2D"] } })')).toBe(2);
      expect(
        await cheap('posts_count(where: { id: { _in: [1, 2] }, mail: { _like: "U_" } })'),
      ).toBe(2);
      for (const name of ['id', 'n', 'span']) {
        const page = `order_by: { ${name}: asc }, limit: 1`;
        expect(await cheap(`posts(${page}) { id }`)).toEqual([{ id: 1 }]);
        const [{ _cursor }] = (await run(`{ posts(${page}, offset: 299) { _cursor } }`)).posts;
        expect(await cheap(`posts(${page}, after: "${_cursor}") { id }`)).toEqual([{ id: 301 }]);
      }
      await db.sql('INSERT INTO posts VALUES (0)');
      expect(
        await run(
          'mutation { delete_posts(where: { id: { _lt: 3 }, _not: { mail: { _eq: "U1" } } }) { returning { users_by_mail { mail } } } }',
        ),
      ).toEqual({ delete_posts: { returning: [{ users_by_mail: { mail: 'U2' } }] } });
      await expect(run('{ posts_count(where: { span: { _eq: "soon" } }) }')).rejects.toThrow(
        /"span".*"soon"/,
      );
      await expect(db.query('RETURN SQL::STORED([{}, "posts", "id"])').all()).rejects.toMatchObject(
        {
          code: 'AQL_UNKNOWN_FUNCTION',
        },
      );
    },
  ),
);

test('pages have each row once, also with ties and nulls', () =>
  withTables(family(4), async (run) => {
    const query =
      'query ($order: [kids__order!], $after: String, $limit: Int) { kids(order_by: $order, after: $after, limit: $limit) { id _cursor } }';
    for (const order of [
      [],
      [{ n: 'asc' }],
      [{ n: 'desc' }, { cost: 'asc' }],
      [{ born: 'desc' }],
    ] as ValueObject[][]) {
      const paged: { _cursor: string }[] = [];
      for (let i = 0; i < 5; i++)
        paged.push(
          ...(await run(query, { order, after: paged.at(-1)?._cursor ?? null, limit: 2 })).kids,
        );
      expect(paged).toEqual((await run(query, { order })).kids);
      await expect(
        run(query, { order: [{ name: 'asc' }], after: paged[0]!._cursor }),
      ).rejects.toThrow('same order_by');
    }
  }));

test('fragments, aliases and directives shape the response', () =>
  withTables(family(2), async (run) => {
    const query = `query ($no: Boolean = false) { __typename a: kids_by_pk(id: 1) { ...F n @include(if: $no) ... { parent { __typename } } } b: kids_by_pk(id: 9) { id } kids(offset: 3) { id @skip(if: true) } }
      fragment F on kids { constructor: cost parent { id } }`;
    expect(JSON.stringify(await run(query))).toBe(
      '{"__typename":"Query","a":{"constructor":"2.5","parent":{"id":1,"__typename":"parents"}},"b":null,"kids":[{}]}',
    );
  }));

test('the mutations of a request are one transaction', () =>
  withTables(family(2), async (run) => {
    await expect(
      run(
        'mutation { delete_kids(where: {}) { affected_rows } insert_kids(objects: { id: 1, parent_id: 7 }) { affected_rows } }',
      ),
    ).rejects.toMatchObject({ code: 'FOREIGN_KEY_VIOLATION' });
    expect(
      await run(
        'mutation { update_kids(where: { id: { _eq: 1 } }, _set: { name: null }, _inc: { cost: 0.1 }) { returning { name cost parent { id } } } delete_kids(where: { name: { _is_null: true } }) { affected_rows } }',
      ),
    ).toEqual({
      update_kids: { returning: [{ name: null, cost: '2.6', parent: { id: 1 } }] },
      delete_kids: { affected_rows: 2 },
    });
  }));

test('values of all types are returned as they were written, also through a view', () =>
  withTables(
    'CREATE TABLE t (big bigint PRIMARY KEY, j json, b jsonb, day date, u uuid, ints int[], v vector(2), ok bool); CREATE VIEW seen AS TABLE t',
    async (run) => {
      const row = {
        big: 9007199254740993n,
        j: { a: 1 },
        b: [null, 'x'],
        day: '2026-01-31',
        u: '00000000-0000-0000-0000-00000000000a',
        ints: [1, null],
        v: [0.5, 1],
        ok: true,
      };
      const all = `{ ${Object.keys(row).join(' ')} }`;
      expect(
        await run(`mutation ($row: t__input!) { insert_t(objects: [$row]) { returning ${all} } }`, {
          row,
        }),
      ).toEqual({ insert_t: { returning: [row] } });
      expect(await run(`{ t_by_pk(big: 9007199254740993) ${all} seen ${all} }`)).toEqual({
        t_by_pk: row,
        seen: [row],
      });
    },
  ));

test('documents, graphs, and text and vector search', () =>
  withTables('SELECT 1', async (run, db) => {
    const people = await db.createCollection({
      name: 'people',
      schema: { level: 'strict', rule: { properties: { bio: { type: 'string' } } } },
    });
    await people.createIndex({ type: 'text', fields: ['bio'] });
    await people.createIndex({
      type: 'vector',
      fields: ['v'],
      params: { dimension: 2, metric: 'l2' },
    });
    await db.createGraph({
      name: 'g',
      edgeDefinitions: [{ collection: 'knows', from: ['people'], to: ['people'] }],
    });
    await run(`mutation {
      insert_people(objects: [{ _key: "a", bio: "likes tea", _document: { v: [0, 1], at: { n: 1 } } }, { _key: "b", bio: "coffee", _document: { v: [5, 5] } }]) { affected_rows }
      insert_knows(objects: { _from: "people/a", _to: "people/b" }) { affected_rows } }`);
    expect(
      await run(`{ text: people(search: "tea") { _score knows_to_people { _key knows_from_people_count } } people_count(search: "tea")
        near: people(near_v: [5, 5], limit: 1) { _key _score }
        path: people(where: { _at: { path: ["at", "n"], _eq: 1 } }, order_by: { _at: { path: "\`\\"] x" } }) { _document(path: "at") } }`),
    ).toEqual({
      text: [
        {
          _score: expect.any(Number),
          knows_to_people: [{ _key: 'b', knows_from_people_count: 1 }],
        },
      ],
      people_count: 1,
      near: [{ _key: 'b', _score: 1 }],
      path: [{ _document: { n: 1 } }],
    });
  }));

test('the schema offers only what a table can do', () =>
  withTables(
    'CREATE TABLE p (n int) PARTITION BY LIST (n); CREATE TABLE p0 PARTITION OF p DEFAULT; CREATE TABLE ts () USING timeseries; CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1)',
    async (run, db) => {
      await db.tsPut({ collection: 'ts', points: [{ tags: {}, time: 5, value: 1.5 }] });
      expect(await run('{ p_count ts { time value } }')).toEqual({
        p_count: 0,
        ts: [{ time: 5, value: 1.5 }],
      });
      for (const field of ['insert_p(objects: [{ n: 1 }])', 'delete_p(where: {})'])
        expect(await run(`mutation { p: ${field} { returning { n } } }`)).toEqual({
          p: { returning: [{ n: 1 }] },
        });
      for (const field of ['insert_ts(objects: [])', 'update_t(where: {}, _set: { id: 2 })'])
        await expect(run(`mutation { ${field} { affected_rows } }`)).rejects.toMatchObject({
          code: 'GRAPHQL_INVALID',
        });
      expect(
        await run('mutation { update_t(where: {}, _inc: { n: 1 }) { returning { n } } }'),
      ).toEqual({ update_t: { returning: [{ n: null }] } });
    },
  ));

test('invalid names are converted, and colliding ones are reported', () =>
  withTables(
    `CREATE TABLE "a-b" (lost int); CREATE TABLE a_b ("1st" int, "x y" int, x_y int, "größe" int); INSERT INTO a_b VALUES (1, 2, 3, 4);
    CREATE TABLE "Query" (n int); CREATE TABLE a_b_count (n int); CREATE TABLE "日本" ("語" int); CREATE SCHEMA s; CREATE TABLE s."for" (n int)`,
    async (run) => {
      expect(await run('{ a_b { _1st x_y gr_e } s_for { n } }')).toEqual({
        a_b: [{ _1st: 1, x_y: 3, gr_e: 4 }],
        s_for: [],
      });
      const { _omitted: omitted } = await run('{ _omitted }');
      expect(omitted).toEqual(
        ['"x y"', '"Query"', '"a-b"', '"a_b_count"'].map((name) => expect.stringContaining(name)),
      );
      await expect(run('{ a_b { lost } }')).rejects.toMatchObject({
        code: 'GRAPHQL_INVALID',
        details: { omitted },
      });
    },
  ));

const times = (count: number, make: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => make(i)).join(' ');

test('bad requests get typed errors', () =>
  withTables(family(1), async (run) => {
    const doubling = times(40, (i) => `fragment F${i} on Query { ...F${i + 1} ...F${i + 1} }`);
    for (const [code, queries] of Object.entries({
      LIMIT_EXCEEDED: [
        `{ ${times(10_000, (i) => `a${i}: kids_count`)} }`,
        `{ ${'kids_count '.repeat(1001)} }`,
        `{ ${'a'.repeat(1001)}: kids_count }`,
        `{ kids_count(where: { cost: { _in: [${'"1e131000" '.repeat(200)}] } }) }`,
        `{ __schema { types { inputFields { type { inputFields { ${times(900, (i) => `a${i}: name`)} } } } } } }`,
        `{ ${times(200, (i) => `a${i}: __schema { types { ...F } }`)} } fragment F on __Type { ${'a'.repeat(1000)}: name }`,
        `{ ${times(30, (i) => `a${i}: parents { ...F }`)} } fragment F on parents { kids_count(where: { id: { _in: [${'1 '.repeat(8000)}] } }) }`,
        `{ ...F0 } ${doubling}`,
        `{ kids_count } ${doubling}`,
        '{ kids { ...F } } fragment F on kids { parent { kids { ...F } } }',
        `{ kids(where: ${'['.repeat(9000)}`,
      ],
      GRAPHQL_INVALID: [
        '',
        '{ nope }',
        'type T { a: Int }',
        '{ kids_count } type T { a: Int }',
        '{ kids { a: id } ...F } fragment F on Query { kids { a: n } }',
        '{ kids(limit: 1) { id } kids(limit: 2) @skip(if: true) { id } }',
        '{ kids(limit: -1) { id } }',
        '{ kids(after: "zz") { id } }',
        '{ kids(order_by: { id: asc, n: asc }) { id } }',
        '{ kids(where: { cost: { _eq: "x" } }) { id } }',
        'mutation { delete_kids(where: { id: { _eq: null } }) { affected_rows } }',
        'mutation ($id: Int) { delete_kids(where: { id: { _eq: $id } }) { affected_rows } }',
        'mutation { update_kids(where: {}, _inc: { name: "1" }) { affected_rows } }',
      ],
    }))
      for (const query of queries)
        await expect.soft(run(query), query.slice(0, 80)).rejects.toMatchObject({ code });
  }));

test('each use of a variable counts, and so does the width of a table', () =>
  withTables(
    `CREATE TABLE wide (id int PRIMARY KEY ${times(800, (i) => `, c${i} int`)})`,
    async (run) => {
      const ids = Array<number>(10_000).fill(1);
      const counts = (uses: number): string =>
        `query ($ids: [Int!]) { ${times(uses, (i) => `a${i}: wide_count(where: { id: { _in: $ids } })`)} }`;
      expect(await run(counts(1), { ids })).toEqual({ a0: 0 });
      const tooMany = { code: 'LIMIT_EXCEEDED' };
      await expect(run(counts(21), { ids })).rejects.toMatchObject(tooMany);
      const insert =
        'mutation ($rows: [wide__input!]!) { insert_wide(objects: $rows) { affected_rows } }';
      await expect(run(insert, { rows: ids.map(() => ({})) })).rejects.toMatchObject(tooMany);
      await expect(run(insert, { rows: [{ ['c'.repeat(1001)]: 1 }] })).rejects.toThrow(
        'has no name of more than',
      );
    },
  ));

test('equal fields are merged, and an error names the place of a conflict', () =>
  withTables(family(1), async (run) => {
    const field = 'kids_count(where: { id: { _gt: -1, _lt: 99 } })';
    const reordered = 'kids_count(where: { id: { _lt: 99, _gt: -1 } })';
    expect(await run(`{ ${times(100, () => field)} ${reordered} }`)).toEqual({ kids_count: 2 });
    const locations = [
      { line: 1, column: 3 },
      { line: 2, column: 2 },
    ];
    await expect(run(`{ ${field}\n kids_count }`)).rejects.toMatchObject({
      details: { errors: [{ locations }] },
    });
  }));

test("introspection gives the results of the library's executor", () =>
  withTables(family(1), async (run) => {
    const full = getIntrospectionQuery({
      specifiedByUrl: true,
      directiveIsRepeatable: true,
      schemaDescription: true,
      inputValueDeprecation: true,
      oneOf: true,
    });
    const schema = buildClientSchema(await run(full));
    for (const query of [
      full,
      '{ __typename none: __type(name: "none") { name } __type(name: "kids") { __typename fields { name @skip(if: true) } } }',
    ])
      expect(await run(query)).toEqual(executeSync({ schema, document: parse(query) }).data);
  }));

test('aliases of a long value are written in pieces, within the memory for queries', () =>
  withTables(
    `CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, repeat('x', 600000)), (2, 'y')`,
    async (run) => {
      const long = 'x'.repeat(600_000);
      expect(await run('{ t(order_by: { id: asc }) { a: v b: v } }')).toEqual({
        t: [
          { a: long, b: long },
          { a: 'y', b: 'y' },
        ],
      });
    },
  ));

test('an absent variable never widens a condition', () =>
  withTables(family(3), async (run, db) => {
    for (const [type, where] of [
      ['Int', '{ id: { _gte: 1, _lt: $x } }'],
      ['Int__comparison', '{ id: $x }'],
      ['Int__comparison', '{ _or: [{ id: { _eq: 0 } }, { parent: { id: $x } }] }'],
      ['[Int!]', '{ id: { _gt: 0, _in: $x } }'],
    ])
      for (const operation of [
        `mutation ($x: ${type}) { delete_kids(where: ${where}) { affected_rows } }`,
        `mutation ($x: ${type}) { update_kids(where: ${where}, _set: { n: 9 }) { affected_rows } }`,
        `query ($x: ${type}) { parents { ...own } } fragment own on parents { kids(where: ${where}) { id } }`,
      ])
        await expect(run(operation)).rejects.toThrow('"$x" is part of a condition');
    expect((await db.sql('SELECT FROM kids WHERE n IS DISTINCT FROM 9')).row_count).toBe(6);
    expect(await run('query ($x: Int = 2) { kids(where: { id: { _lt: $x } }) { id } }')).toEqual({
      kids: [{ id: 1 }],
    });
  }));
