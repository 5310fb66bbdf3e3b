// The plans that the corpus cannot compare with PostgreSQL's: other data models, AQL, statistics and the plan cache.
import { expect, test, vi } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';
import { withDatabase } from '@themisdb/database/testing';
import { TestConnection } from '../testing/sql-connection.ts';

test(
  "an index on a document's attribute serves every operator, whatever the types of the values",
  longTest,
  () =>
    withCountingSql(1, async ({ sql, measure, database }) => {
      const people = await database.createCollection({ name: 'people' });
      await people.insertMany([
        ...Array.from({ length: 600 }, (_, n) => ({
          city: `c${1000 + n}`,
          age: n,
          tags: [`t${n}`],
        })),
        ...[7, true, ['x'], { a: 1 }, null].map((city, n) => ({ city, age: `${n}` })),
      ]);
      const where = (condition: string): string => `SELECT _key FROM people WHERE ${condition}`;
      const queries: [string, ...string[]][] = [
        [where("doc->>'city' IN ('c1007', '7')")],
        [where("doc->>'city' = ANY ($1)"), '{c1007,true}'],
        [where("doc->>'city' > $1"), 'c1590'],
        [where("doc->>'city' < 'c1005'")],
        [where("doc->>'city' BETWEEN '5' AND 'c1005'")],
        [where("doc->>'city' LIKE $1"), 'c101%'],
        [where("doc->>'city' IS NULL")],
        [where("(doc->>'age')::int < 10")],
        [where("(doc->>'age')::int = $1"), '3'],
        [where("(doc->>'age')::numeric > 590.5")],
        [where("upper(doc->>'city') = 'C1007'")],
        [where('doc->>$1 = $2'), 'city', 'c1007'],
        [where('doc->>$1 = $2'), 'age', '7'],
        [where('doc @> $1'), '{"city": "c1007"}'],
        [where('doc @> $1'), '{"tags": ["t9"]}'],
        [where('doc @> $1'), '{"city": "c1008"}'],
        ["SELECT doc->>'city' FROM people ORDER BY 1 DESC LIMIT 8"],
        ["SELECT (doc->>'age')::int FROM people ORDER BY 1 LIMIT 8"],
        ["SELECT min(doc->>'city') FROM people"],
        [
          "SELECT p._key FROM (VALUES ('c1007'), ('7')) v (city) JOIN people p ON p.doc->>'city' = v.city",
        ],
      ];
      const expected: string[] = [];
      for (const [text, ...params] of queries) expected.push((await measure(text, params)).result);
      for (const field of ['city', 'age', 'tags[*]'])
        await people.createIndex({ type: 'persistent', fields: [field] });
      await sql.rows(
        "CREATE INDEX ON people (upper(doc->>'city'))",
        "CREATE INDEX exact ON people (((doc->>'age')::numeric))",
      );
      await sql.rows(
        'DROP INDEX exact',
        ...(await sql.rows("SELECT pg_get_indexdef('exact'::regclass)")),
      );
      for (const [i, [text, ...params]] of queries.entries()) {
        const { result, rowsRead } = await measure(text, params);
        expect.soft(result, text).toMatch(/^SELECT [1-9]/);
        expect.soft(result, text).toBe(expected[i]);
        expect.soft(rowsRead, text).toBeLessThan(50);
      }
      for (const [text, rows] of [
        [
          'FOR p IN people COLLECT AGGREGATE a = MIN(p.age), b = MAX(p.age) RETURN [a, b]',
          [[0, '4']],
        ],
        ['RETURN MIN(FOR p IN people RETURN p.age)', [0]],
        ['FOR p IN people FILTER p.city LIKE "7%" RETURN p.city', [7]],
        [
          'FOR q IN people FOR p IN people FILTER p._key == q._key SORT p.age, q.city LIMIT 1 RETURN q.city',
          ['c1000'],
        ],
      ] as const) {
        const run = await database.query(text).run();
        expect(await run.all(), text).toEqual(rows);
        expect(run.stats.scannedFull + run.stats.scannedIndex, text).toBeLessThan(50);
      }
    }),
);

test('vector and text indexes deliver their order through joins and windows', longTest, () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE docs (id int PRIMARY KEY, title text)',
      'CREATE TABLE chunks (id int PRIMARY KEY, doc int NOT NULL, e vector(2), body text)',
      "INSERT INTO docs SELECT i, 't' || i FROM generate_series(0, 299) i",
      "INSERT INTO chunks SELECT i, i % 300, ARRAY[i, 1]::vector, repeat('cat ', greatest(1, 9 - i)) || 'dog' FROM generate_series(1, 600) i",
    );
    const [nearest, words] = ["ORDER BY e <-> '[70.2,1]'", "to_tsvector('english', body)"];
    const queries = [
      `SELECT c.id, title FROM docs d JOIN chunks c ON d.id = doc ${nearest} LIMIT 5`,
      `SELECT c.id, title FROM chunks c LEFT JOIN docs d ON d.id = doc ${nearest} LIMIT 5`,
      `SELECT id FROM chunks WHERE EXISTS (SELECT 1 FROM docs d WHERE d.id = doc AND title <> 't70') ${nearest} LIMIT 5`,
      `SELECT id FROM chunks WHERE doc IN (SELECT id FROM docs WHERE title <> 't70') ${nearest} LIMIT 5`,
      `SELECT id, rank() OVER (${nearest}) FROM chunks ${nearest} LIMIT 5`,
      `SELECT id, row_number() OVER (${nearest}) AS n FROM chunks ORDER BY n LIMIT 5`,
      "SELECT id FROM (SELECT id, e <-> '[70.2,1]' AS d FROM chunks) s ORDER BY d LIMIT 5",
      `SELECT c.id, title FROM docs d JOIN chunks c ON d.id = doc WHERE ${words} @@ 'cat' ORDER BY bm25(${words}, 'cat') DESC LIMIT 5`,
    ];
    const expected: string[] = [];
    for (const text of queries) expected.push((await measure(text)).result);
    await sql.rows(
      'CREATE INDEX ON chunks USING hnsw (e vector_l2_ops)',
      `CREATE INDEX ON chunks USING gin (${words})`,
    );
    for (const [i, text] of queries.entries()) {
      const { result, rowsRead } = await measure(text);
      expect.soft(result, text).toMatch(/^SELECT 5/);
      expect.soft(result, text).toBe(expected[i]);
      expect.soft(rowsRead, text).toBeLessThan(100);
    }
  }),
);

test('a plan is shared by similar values, and replaced after the data has changed', longTest, () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE t (id int PRIMARY KEY, state int)',
      'CREATE INDEX ON t (state)',
      'INSERT INTO t SELECT i, CASE WHEN i <= 3 THEN i ELSE 0 END FROM generate_series(1, 2100) i',
    );
    const byState = 'SELECT id FROM t WHERE state = $1';
    const byKey = 'SELECT id FROM t WHERE state = $1 AND id = $2 ORDER BY id LIMIT $3';
    for (const [text, params, isPlanCached, rowsRead] of [
      [byState, ['0'], false, 2100],
      [byState, ['1'], false, 1],
      [byState, ['2'], true, 1],
      [byState, ['0'], true, 2100],
      [byKey, ['0', '9', '1'], false, 1],
      [byKey, ['1', '1', '1000'], true, 1],
    ] as const)
      expect(await measure(text, params), `${text} ${params.join()}`).toMatchObject({
        isPlanCached,
        rowsRead,
      });
    await sql.rows('UPDATE t SET state = 1 WHERE id > 5');
    expect(await measure(byState, ['0'])).toMatchObject({ isPlanCached: false, rowsRead: 2 });
  }),
);

test('the sample is uniform under a shard key', longTest, () =>
  withCountingSql(2, async ({ sql }) => {
    await sql.rows(
      'CREATE TABLE t (tenant int, id int, copy int, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant)',
      'INSERT INTO t SELECT i % 5, i, i % 5 FROM generate_series(1, 3000) i',
    );
    for (let tenant = 0; tenant < 5; tenant++) {
      const [line] = await sql.rows(`EXPLAIN SELECT * FROM t WHERE copy = ${tenant}`);
      expect(Math.abs(Number(/rows=(\d+)/.exec(line!)![1]) - 600), line).toBeLessThan(120);
    }
  }),
);

test('a partial index holds only the rows of its predicate, and a unique one also those with nulls', () =>
  withCountingSql(2, async ({ sql, open }) => {
    await sql.rows(
      'CREATE TABLE t (a int, b int UNIQUE)',
      'CREATE INDEX ON t ((10 / a), b) WHERE a > 0',
      'INSERT INTO t VALUES (0, NULL), (1, NULL), (2, 2), (NULL, NULL), (3, NULL)',
      'UPDATE t SET a = 0, b = 3 WHERE a = 3',
    );
    const { indexes } = open.store.catalog().find('default', 't')!;
    expect(indexes.map((index) => open.store.statistics.indexStatistics(index).entries)).toEqual([
      5, 2,
    ]);
    expect(await sql.rows('SELECT a FROM t WHERE b IS NULL ORDER BY a')).toEqual(['0', '1', '']);
    expect((await sql.outcome('UPDATE t SET b = 3 WHERE a = 1')).sqlstate).toBe('23505');
  }));

test(
  'a join of 30 tables starts from its selective end, and its planning obeys the timeout',
  longTest,
  () =>
    withCountingSql(1, async ({ sql, measure, env }) => {
      await sql.rows(
        'CREATE TABLE t (id int PRIMARY KEY, next int)',
        'INSERT INTO t SELECT i, i + 1 FROM generate_series(1, 500) i',
      );
      const joins = Array.from(
        { length: 29 },
        (_, n) => `JOIN t t${n + 1} ON t${n + 1}.next = t${n}.id`,
      );
      const text = `SELECT t0.id FROM t t0 ${joins.join(' ')}`;
      expect(await measure(`${text} WHERE t29.id = 7`)).toMatchObject({ rowsRead: 30 });
      // Each step of the search now takes a second.
      let nowMs = env.clock.monotonicMs();
      const clock = vi.spyOn(env.clock, 'monotonicMs').mockImplementation(() => (nowMs += 1000));
      const { sqlstate } = await sql.outcome(`EXPLAIN ${text}`);
      clock.mockRestore();
      expect(sqlstate).toBe('57014');
    }),
);

test('the first and last time of a series are read from its ends', () =>
  withCountingSql(1, async ({ sql, measure, database }) => {
    await database.createCollection({ name: 'cpu', model: 'timeseries' });
    await sql.rows(
      "INSERT INTO cpu SELECT to_timestamp(i), i, '{}' FROM generate_series(1, 600) i",
    );
    const text = 'SELECT min(time), max(time) FROM cpu';
    expect(await sql.rows(text)).toEqual(['1970-01-01 00:00:01+00|1970-01-01 00:10:00+00']);
    expect((await measure(text)).rowsRead).toBeLessThan(10);
  }));

test('an aggregate is not computed again for a second reference, or for an equal outer value', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows('CREATE TABLE t AS SELECT i, i % 2 AS g FROM generate_series(1, 20) i');
    for (const [text, rowsRead] of [
      [
        'WITH s AS (SELECT g, sum(i) FROM t GROUP BY g) SELECT * FROM s WHERE sum = (SELECT max(sum) FROM s)',
        20,
      ],
      ['SELECT (SELECT sum(i) FROM t u WHERE u.g <> t.g) FROM t', 60],
    ] as const)
      expect(await measure(text), text).toMatchObject({ rowsRead });
  }));

test("AQL's negation of a boolean column implies the predicate of a partial index", () =>
  withCountingSql(1, async ({ sql, database }) => {
    await sql.rows(
      'CREATE TABLE t (id int, done boolean NOT NULL)',
      'CREATE INDEX ON t (id) WHERE NOT done',
      'INSERT INTO t SELECT i, i <> 7 FROM generate_series(1, 20) i',
    );
    const run = await database.query('FOR d IN t FILTER !d.done RETURN d.id').run();
    expect(await run.all()).toEqual([7]);
    expect(run.stats).toMatchObject({ scannedFull: 0, scannedIndex: 1 });
  }));

test('a partial index serves LIKE with a parameter only while that is its pattern', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE t (id int, name text)',
      "CREATE INDEX ON t (id) WHERE name LIKE '%77'",
      'INSERT INTO t SELECT i, i FROM generate_series(1, 200) i',
    );
    const query = 'SELECT count(*) FROM t WHERE name LIKE $1';
    for (const [pattern, count] of [
      ['%77', '2'],
      ['%7', '20'],
      [null, '0'],
      ['%77', '2'],
    ] as const)
      expect((await sql.outcome(query, [pattern])).rows).toEqual([[count]]);
    expect((await measure(query, ['%77'])).rowsRead).toBe(2);
  }));

// A program merges the cursors of fewer shards, which read nothing ahead.
test('the rows read include those that shards read ahead', () =>
  withCountingSql(9, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE t (id int PRIMARY KEY)',
      'INSERT INTO t SELECT generate_series(1, 400)',
    );
    expect((await measure('SELECT max(id) FROM t')).rowsRead).toBe(9);
    expect((await measure('SELECT id FROM t')).rowsRead).toBe(400);
  }));

test('joins adapt to their outer rows, and statistics to updates of any column', longTest, () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE t (id int PRIMARY KEY, n int)',
      'INSERT INTO t SELECT i, i % 7 FROM generate_series(1, 2100) i',
    );
    const join = (last: number): string =>
      `SELECT sum(n) FROM generate_series(1, ${last}) a, generate_series(1, 2) b, t WHERE id = a + b`;
    expect((await sql.rows(`EXPLAIN ${join(2)}`)).join()).toContain('Hash Join');
    expect(await sql.rows(join(2))).toEqual(['12']);
    expect((await measure(join(2))).rowsRead).toBe(4);
    expect((await measure(join(2000))).rowsRead).toBe(2100);
    const counts =
      'SELECT (SELECT count(*) FROM t WHERE n = v) FROM unnest(ARRAY[9, 1, 8, 1, 2, NULL]) v';
    expect((await sql.rows(counts)).join()).toBe('0,300,0,300,300,0');
    expect((await sql.rows(`EXPLAIN ANALYZE ${counts}`)).join('\n')).toMatch(
      /Scan on t .*loops=1\)/,
    );
    const estimate = async (): Promise<string> =>
      (await sql.rows('EXPLAIN SELECT * FROM t WHERE n = 9'))[0]!;
    expect(await estimate()).toContain('rows=1)');
    await sql.rows('UPDATE t SET n = 9');
    expect(await estimate()).toContain('rows=2100)');
  }),
);

test('lower() and ILIKE convert each character on its own', () =>
  withCountingSql(1, async ({ sql }) => {
    const query = "SELECT lower('İΟΣ'), 'İstanbul' ILIKE '%istan%', 'İ' ILIKE '_', upper('ßi')";
    expect(await sql.rows(query)).toEqual(['iοσ|t|t|ßI']);
  }));

test("AQL's LOWER uses an index on lower() wherever the two agree", () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE t (s text)',
      'CREATE INDEX ON t (lower(s))',
      "INSERT INTO t VALUES ('Ab'), ('ΟΣ'), ('İ'), (NULL)",
    );
    for (const text of ['ab', 'ος', 'i\u0307', '']) {
      const { result, rowsRead } = await measure(
        `SELECT * FROM aql('FOR r IN t FILTER LOWER(r.s) == "${text}" RETURN 1')`,
      );
      expect(result).toMatch(/^SELECT 1 /);
      expect(rowsRead).toBe(text === 'ab' ? 1 : 4);
    }
  }));

test('a system table is planned once, and not for each order of its join', () =>
  withDatabase({}, async ({ env, open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE VIEW v AS SELECT attname AS name FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
      JOIN pg_namespace n ON n.oid = relnamespace JOIN pg_type t ON t.oid = atttypid`);
    // The optimizer reads the clock after each of its steps.
    const steps = vi.spyOn(env.clock, 'monotonicMs');
    await sql.must(
      'EXPLAIN SELECT FROM pg_attribute LEFT JOIN v a ON a.name = attname LEFT JOIN v b ON b.name = attname',
    );
    expect(steps.mock.calls.length).toBeLessThan(600);
  }));
