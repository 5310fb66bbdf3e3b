import { expect, onTestFinished, test, vi } from 'vitest';
import { MemoryBudget } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import { withThresholds } from '@themisdb/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { TestConnection } from '../testing/sql-connection.ts';
import {
  countRecordReads,
  withCountingSql,
  withLiterals,
  withParameters,
} from '../testing/rows-read.ts';

const graph = (vertices: number): string[] =>
  `CREATE TABLE v (id int PRIMARY KEY); INSERT INTO v SELECT generate_series(0, ${vertices - 1});
  CREATE TABLE e (a int REFERENCES v, b int REFERENCES v, w int); CREATE INDEX ON e (a); CREATE INDEX ON e (b)`.split(
    ';',
  );

test.each([1, 4])(
  'a traversal reads each edge once, unless its paths matter, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(shards, async ({ sql, measure, env }) => {
      await sql.rows(
        ...graph(6),
        'INSERT INTO e SELECT a.id, b.id FROM v a, v b',
        "SELECT FROM traverse('e', 'v/0')",
      );
      await env.timers.sleep(1000);
      const from = "FROM traverse('e', 'v/0', 1, 3)";
      const given = "FROM traverse('e', «'v/0'», 1, «3»)";
      const aql = (rest: string): string =>
        `SELECT * FROM aql('FOR x IN 1..@max OUTBOUND "v/0" e ${rest}', «'{"max": 3}'»)`;
      for (const query of [
        `SELECT DISTINCT vertex ${given.replace('1', '«1»')}`,
        `SELECT count(DISTINCT vertex->>'id') ${given}`,
        `SELECT vertex->>'id', min(depth) ${given} GROUP BY 1`,
        `SELECT vertex->>'id' ${given} UNION SELECT '1'`,
        `WITH near AS (SELECT * ${given}) SELECT DISTINCT id FROM near JOIN v ON id = (vertex->>'id')::int`,
        `SELECT id FROM v WHERE id IN (SELECT (vertex->>'id')::int ${given})`,
        `SELECT EXISTS (SELECT ${given} WHERE vertex->>'id' = '9')`,
        `SELECT id FROM v WHERE EXISTS (SELECT ${given} WHERE (vertex->>'id')::int = id)`,
        `SELECT id FROM v WHERE id = 1 AND NOT EXISTS (SELECT FROM traverse('e', 'v/' || id, 1, 3) WHERE vertex->>'id' = '9')`,
        aql('COLLECT id = x.id RETURN id'),
        aql('OPTIONS { uniqueVertices: "path" } SORT x.id RETURN DISTINCT x.id'),
      ])
        for (const [text, params] of new Map([[withLiterals(query), []], withParameters(query)])) {
          const { result, rowsRead, recordsFetched } = await measure(text, params);
          expect.soft(result, text).toMatch(/^SELECT [156]/);
          expect.soft(rowsRead, text).toBeLessThan(50);
          expect.soft(recordsFetched, text).toBeLessThan(15);
        }
      const paths = await sql.outcome("SELECT count(*) FROM traverse('e', 'v/0', $1)", ['2']);
      expect(paths.rows).toEqual([['35']]);
      for (const [aggregate, expected] of Object.entries({
        'max(depth)': '3',
        'count(DISTINCT edge)': '36',
      }))
        expect(await sql.rows(`SELECT ${aggregate} ${from}`)).toEqual([expected]);
    }),
);

test.each(byEffort([1], [1, 4]))(
  'a traversal for keys, counts or depths fetches only its start, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(shards, async ({ sql, measure, env, open }) => {
      await sql.rows(
        ...graph(40),
        'ALTER TABLE v ADD price numeric, ADD ratio float8',
        "UPDATE v SET price = id * 1.50, ratio = '-Infinity'",
        'INSERT INTO e SELECT g / 2, g * g % 37 FROM generate_series(0, 79) g',
        "SELECT FROM traverse('e', 'v/0')",
      );
      await env.timers.sleep(1000);
      const programs = (): number => open.queries.programRuns;
      for (const direction of ['outbound', 'inbound', 'any'])
        for (const min of [0, 1]) {
          const from = `FROM traverse('e', 'v/1', ${min}, 3, '${direction}')`;
          // `edge` makes the traversal enumerate its paths.
          const paths = `SELECT (vertex->>'id')::int AS key, depth, vertex, edge ${from} OFFSET 0`;
          for (const [select, fetchesVertices] of [
            ['SELECT key + 1, min(depth) % GROUP BY 1', false],
            ['SELECT count(DISTINCT key) %', false],
            ["SELECT DISTINCT key, vertex->>'price', vertex->'ratio' %", true],
          ] as const) {
            const expected = await withThresholds({ programRowsMax: 0 }, () =>
              measure(`WITH p AS MATERIALIZED (${paths}) ${select.replace('%', 'FROM p')}`),
            );
            expect(expected.result).toMatch(/^SELECT [1-9]/);
            const text = select.replace('%', from);
            for (const programRowsMax of [0, 4096]) {
              const before = programs();
              const run = await withThresholds({ programRowsMax }, () => measure(text));
              expect.soft(run.result, text).toBe(expected.result);
              expect.soft(programs() > before, text).toBe(programRowsMax > 0 && shards === 1);
              if (!fetchesVertices) expect.soft(run.recordsFetched, text).toBe(1);
            }
          }
        }
    }),
);

test('the key of a vertex is the one that its edge names', () =>
  withCountingSql(1, async ({ sql }) => {
    await sql.rows(
      ...graph(1),
      'CREATE TABLE knows () USING edge',
      "INSERT INTO knows (_from, _to) VALUES ('v/0', 'people/ada')",
      'SET session_replication_role = replica',
      'INSERT INTO e VALUES (0, 7)',
    );
    const keyIn = (table: string): Promise<string[]> =>
      sql.rows(`SELECT key, pg_typeof(key), vertex IS NULL FROM traverse('${table}', 'v/0')`);
    expect(await keyIn('e')).toEqual(['7|integer|t']);
    expect(await keyIn('knows')).toEqual(['ada|text|t']);
  }));

test('a weighted path is searched from both ends', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(...graph(512), 'INSERT INTO e SELECT id / 2, id, 1 FROM v');
    const { result, rowsRead } = await measure(
      "SELECT depth FROM shortest_path('e', 'v/1', 'v/511', 'outbound', 'w')",
    );
    expect(result).toMatch(/^SELECT 9/);
    expect(rowsRead).toBeLessThan(50);
  }));

test('a weighted path does not expand the distant neighbours of a hub', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      ...graph(60),
      'INSERT INTO e VALUES (0, 1, 1), (1, 2, 1), (2, 3, 1)',
      'INSERT INTO e SELECT 0, id, 50 FROM v WHERE id >= 10 UNION ALL SELECT id, 3, 50 FROM v WHERE id >= 10',
    );
    const { result, rowsRead } = await measure(
      "SELECT depth FROM shortest_path('e', 'v/0', 'v/3', 'outbound', 'w')",
    );
    expect(result).toMatch(/^SELECT 4/);
    expect(rowsRead).toBeLessThan(110);
  }));

const lightest =
  "SELECT sum((edge->>'w')::numeric) FROM shortest_path('e', 'v/0', 'v/11', 'outbound', 'w')";
const squares = 'a.id, b.id, (a.id - b.id) * (a.id - b.id) FROM v a, v b';

test.each([
  [1, '(a int REFERENCES v, b int REFERENCES v, w int)'],
  [4, '(a int REFERENCES v, b int REFERENCES v, w numeric, PRIMARY KEY (a, b))'],
  [4, '(a int, b int, w int) USING edge'],
])('a weighted path fetches only its own edges, on %i shards with %s', (shards, definition) =>
  withCountingSql(shards, async ({ sql, measure, env }) => {
    await sql.rows(
      ...graph(12).slice(0, 2),
      `CREATE TABLE e ${definition}`,
      definition.endsWith('edge')
        ? `INSERT INTO e (_from, _to, a, b, w) SELECT 'v/' || a.id, 'v/' || b.id, ${squares}`
        : `INSERT INTO e SELECT ${squares}`,
      "SELECT FROM traverse('e', 'v/0')",
      lightest,
    );
    await env.timers.sleep(1000);
    expect(await sql.rows(lightest)).toEqual(['11']);
    // The path has 11 edges and 12 vertices, and its ends are read first.
    expect((await measure(lightest)).recordsFetched).toBeLessThanOrEqual(25);
    expect(await sql.rows('BEGIN', 'UPDATE e SET w = 0 WHERE a = 1 AND b = 9', lightest)).toEqual([
      '3',
    ]);
    expect((await measure(lightest)).recordsFetched).toBeLessThanOrEqual(35);
    expect(await sql.rows('COMMIT', lightest)).toEqual(['3']);
    await sql.rows('UPDATE e SET w = -2 WHERE a = 0 AND b = 5');
    expect(await sql.outcome(lightest)).toMatchObject({
      sqlstate: '22023',
      message: expect.stringContaining('-2: weights must not be negative') as string,
    });
  }),
);

test('the first traversal loads the lists of links whose indexes lack the far end', longTest, () =>
  withCountingSql(1, async ({ sql, measure, env }) => {
    await sql.rows(
      ...graph(50),
      'INSERT INTO e SELECT g % 50, g % 3 FROM generate_series(1, 2500) g',
    );
    const text = "SELECT DISTINCT vertex->>'id' FROM traverse('e', 'v/7')";
    const first = await measure(text);
    await env.timers.sleep(1000);
    // The vertex has 50 edges. The other records are vertices.
    expect((await measure(text)).recordsFetched).toBe(first.recordsFetched - 50);
  }),
);

const edgeCount = byEffort(4000, 20_000, 300_000);

test.each(byEffort([1], [1, 4]))(
  `the lists of ${edgeCount} edges fit on the smallest node, on %i shards`,
  longTest,
  (shards) => {
    // A node of 640 MiB has 32 MiB for indexes and 80 MiB for queries, which must suffice for 300,000 edges.
    const scaled = (mebibytes: number): number => (mebibytes * 2 ** 20 * edgeCount) / 300_000;
    const indexMemory = new MemoryBudget(scaled(32));
    const vertices = edgeCount / 8;
    return withCountingSql(
      shards,
      async ({ sql, measure, env }) => {
        await sql.rows(...graph(vertices));
        // The smaller budgets have no room even for an empty segment of a text index.
        if (edgeCount === 300_000)
          await sql.rows(
            'CREATE TABLE notes AS SELECT to_tsvector(md5(g::text)) words FROM generate_series(1, 3000) g',
            'CREATE INDEX ON notes USING gin (words)',
          );
        for (let first = 0; first < edgeCount; first += 4000)
          await sql.rows(
            `INSERT INTO e SELECT g / 8, (g::int8 * g % 1000003) % ${vertices}, 1 + g % 97 FROM generate_series(${first}, ${first + 3999}) g`,
          );
        const path = `SELECT depth, edge->>'w' FROM shortest_path('e', 'v/3', 'v/${vertices - 1}', 'any', 'w')`;
        const first = await measure(path);
        expect(first.result).toMatch(/^SELECT [1-9]/);
        const length = Number(first.result.split(' ')[1]);
        await sql.rows('UPDATE e SET w = w WHERE a = 5');
        await measure(path);
        await env.timers.sleep(10_000);
        await sql.rows('UPDATE e SET w = w WHERE a = 6');
        const { result, recordsFetched } = await measure(path);
        expect(result).toBe(first.result);
        expect(recordsFetched).toBeLessThanOrEqual(2 * length + 1);
        expect(indexMemory.freeBytes).toBeGreaterThan(0);
      },
      { indexMemory, queryLimits: { memoryBytesMax: Math.max(scaled(40), 4 * 2 ** 20) } },
    );
  },
);

test.each(byEffort([4], [1, 4]))(
  'adjacency lists follow changes of the tables, on %i shards',
  (shards) =>
    withCountingSql(shards, async ({ sql, env }) => {
      await sql.rows(...graph(12), `INSERT INTO e SELECT ${squares}`, lightest);
      const check = async (text: string, expected: string, ...changes: string[]): Promise<void> => {
        await env.timers.sleep(1000);
        expect(await sql.rows('BEGIN', ...changes, text)).toEqual([expected]);
        expect(await sql.rows('COMMIT', text)).toEqual([expected]);
        await env.timers.sleep(1000);
        expect(await sql.rows(text)).toEqual([expected]);
      };
      await check(
        lightest,
        '5',
        'ALTER TABLE e RENAME w TO old',
        'ALTER TABLE e ADD w int DEFAULT 5',
      );
      await check(lightest, '11', 'ALTER TABLE e ALTER w TYPE bigint USING old');
      await check(lightest.replaceAll('v/', 'u/'), '11', 'ALTER TABLE v RENAME TO u');
    }),
);

test('a traversal can be cancelled in the middle', longTest, () =>
  withCountingSql(1, async ({ sql, env }) => {
    await sql.rows(...graph(12), `INSERT INTO e SELECT ${squares}`, lightest);
    await env.timers.sleep(1000);
    const running = sql.outcome("SELECT count(*) FROM traverse('e', 'v/0', 1, 20)");
    for (let turn = 0; turn < 10; turn++) await env.timers.yield();
    sql.session.cancel(sqlError('57014', 'cancelled'));
    expect((await running).sqlstate).toBe('57014');
    expect(await sql.rows(lightest)).toEqual(['11']);
  }),
);

test('a recursion looks up a few edges, and builds a hash table for many', longTest, () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE e AS SELECT g / 4 AS a, g AS b FROM generate_series(1, 4000) g',
      'CREATE INDEX ON e (a)',
    );
    const text =
      'WITH RECURSIVE r (id) AS (SELECT $1::int UNION SELECT b FROM r JOIN e ON a = id) SELECT id FROM r';
    expect((await measure(text, ['500'])).rowsRead).toBe(4);
    const { result, recordsFetched } = await measure(text, ['0']);
    expect(result).toMatch(/^SELECT 4001/);
    expect(recordsFetched).toBeLessThan(1100);
  }),
);

test('a recursion follows the adjacency lists of a table of links', longTest, () =>
  withCountingSql(1, async ({ sql, measure, env, open: { queries } }) => {
    await sql.rows(
      ...graph(200),
      // There are loops and parallel links, and one link leads nowhere.
      'INSERT INTO e SELECT g / 3, g * g % 197 FROM generate_series(0, 599) g UNION ALL VALUES (1, 9), (199, NULL)',
      'CREATE TABLE plain AS TABLE e',
    );
    const from = (start: number | string, step: string): string =>
      `WITH RECURSIVE r (id, depth) AS (SELECT ${start}, 0 ${step} depth < 4) SELECT * FROM r`;
    for (const [text, usesLists] of [
      [from(1, 'UNION SELECT b, depth + 1 FROM r JOIN e ON a = id WHERE'), true],
      [from(1, 'UNION ALL SELECT b, depth + 1 FROM r JOIN e ON a = id WHERE b <> a + 8 AND'), true],
      [from(9, 'UNION ALL SELECT a, depth + 1 FROM r JOIN e ON b = id WHERE'), true],
      [from(199, 'UNION SELECT b, depth + 1 FROM r JOIN e ON a = id WHERE'), false],
      [from(1, 'UNION SELECT b, depth + 1 FROM r JOIN e ON a = id WHERE w IS NULL AND'), false],
    ] as const) {
      const expected = await measure(text.replace('JOIN e', 'JOIN plain'));
      expect(expected.result).toMatch(/^SELECT [1-9]/);
      expect((await measure(text)).result, text).toBe(expected.result);
      await env.timers.sleep(1000);
      for (const programRowsMax of [0, 4096]) {
        const before = queries.programRuns;
        const run = await withThresholds({ programRowsMax }, () => measure(text));
        expect.soft(run.result, text).toBe(expected.result);
        expect.soft(queries.programRuns > before, text).toBe(programRowsMax > 0);
        expect.soft(run.recordsFetched + run.rowsScanned === 0, text).toBe(usesLists);
      }
    }
    // The lists serve the vertices before 199, and some of those after it.
    const mixed = from(
      '(190 + generate_series(1, 90)) % 200',
      'UNION ALL SELECT b, depth + 3 FROM r JOIN e ON a = id WHERE',
    );
    const expected = await measure(mixed.replace('JOIN e', 'JOIN plain'));
    const run = await withThresholds({ programRowsMax: 0 }, () => measure(mixed));
    expect(run.result).toBe(expected.result);
  }),
);

const spokes = byEffort(6000, 60_000);

test(`a traversal that reaches ${spokes} vertices pauses, and keeps to its memory`, longTest, () =>
  withCountingSql(1, async ({ sql, env, database }) => {
    await sql.rows('CREATE TABLE e () USING edge', ...graph(1).slice(0, 2));
    for (let first = 1; first < spokes; first += 6000)
      await sql.rows(
        `INSERT INTO e (_from, _to) SELECT 'v/' || g / 100, 'v/' || g FROM generate_series(${first}, ${first + 5999}) g`,
      );
    const turns = vi.spyOn(env.timers, 'yield');
    // The first round reads the index, and the second the adjacency lists.
    for (let round = 0; round < 2; round++) {
      turns.mockClear();
      expect(await sql.rows("SELECT count(DISTINCT key) FROM traverse('e', 'v/0', 1, 9)")).toEqual([
        String(spokes),
      ]);
      expect(turns.mock.calls.length).toBeGreaterThanOrEqual(spokes / 6000);
      await env.timers.sleep(1000);
    }
    const text = `FOR x IN 1..9 OUTBOUND "v/0" e OPTIONS { order: "bfs", uniqueVertices: "global" }
      COLLECT WITH COUNT INTO n RETURN n`;
    await expect(
      database.query(text, {}, { memoryLimit: 50 * spokes }).all(),
    ).rejects.toMatchObject({
      code: 'QUERY_MEMORY',
    });
  }),
);

test('a frontier of many hubs fetches their links in several turns', longTest, () =>
  withCountingSql(1, async ({ sql, env, open: { store } }) => {
    await sql.rows(
      ...graph(31),
      'INSERT INTO e SELECT 0, g FROM generate_series(1, 30) g',
      'INSERT INTO e SELECT 1 + g % 30, 0 FROM generate_series(1, 5100) g',
    );
    const transaction = store.begin({ readOnly: true });
    const reader = transaction.reader(store.catalog().find('default', 'e')!);
    transaction.rollback();
    const readers = Object.getPrototypeOf(reader) as typeof reader;
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(readers, 'edges').mockResolvedValue([]);
    const fetches = vi.spyOn(readers, 'getMany').mock;
    const turns = vi.spyOn(env.timers, 'yield').mock;
    expect(await sql.rows("SELECT count(DISTINCT key) FROM traverse('e', 'v/0', 0, 2)")).toEqual([
      '31',
    ]);
    const fetchedByTurn = new Map<number, number>();
    for (const [i, [uuids]] of fetches.calls.entries()) {
      const turn = turns.invocationCallOrder.findIndex(
        (at) => at > fetches.invocationCallOrder[i]!,
      );
      fetchedByTurn.set(turn, (fetchedByTurn.get(turn) ?? 0) + uuids.length);
    }
    const most = Math.max(...fetchedByTurn.values());
    expect(most).toBeGreaterThan(1000);
    expect(most).toBeLessThan(2500);
  }),
);

test('a transaction sees a link whose null end it has set', () =>
  withCountingSql(1, async ({ sql, env }) => {
    const text = "SELECT vertex->>'id' FROM traverse('e', 'v/0')";
    await sql.rows(...graph(2), 'INSERT INTO e VALUES (0, NULL)', text);
    await env.timers.sleep(1000);
    expect(await sql.rows('BEGIN', 'UPDATE e SET b = 1', text)).toEqual(['1']);
    await sql.rows('COMMIT');
  }));

test('unusual weights and depths give the right path or an error', () =>
  withCountingSql(1, async ({ sql, open, env }) => {
    await sql.rows(
      ...graph(3),
      'ALTER TABLE e ADD f float8 DEFAULT 1, ADD n numeric DEFAULT 1, ADD i interval',
      'INSERT INTO e VALUES (0, 1), (1, 2)',
      "INSERT INTO e VALUES (0, 2, 5, 'Infinity', 'Infinity')",
    );
    const client = new TestConnection(open);
    const depthBy = (weight: string): Promise<string> =>
      client.query(
        `SELECT max(depth) FROM shortest_path('e', 'v/0', 'v/2', 'outbound', '${weight}')`,
      );
    for (const weight of ['f', 'f', 'n', 'n']) {
      expect(await depthBy(weight)).toBe('2');
      await env.timers.sleep(1000);
    }
    expect(await depthBy('w')).toBe('ERROR 22004');
    expect(await depthBy('i')).toBe('ERROR 42804');
    expect(await depthBy('ww')).toBe('ERROR 42703');
    await sql.rows("UPDATE e SET f = '-Infinity'");
    expect(await depthBy('f')).toBe('ERROR 22023');
    expect((await sql.outcome("SELECT FROM traverse('e', 'v/0', 1, $1)", [null])).tag).toBe(
      'SELECT 0',
    );
    expect(await sql.rows("SELECT FROM traverse('e', 'v/0', NULL)")).toEqual([]);
  }));

test.each([1, 4])('adjacency lists apply a policy on the edges, on %i shards', longTest, (shards) =>
  withCountingSql(shards, async (scene) => {
    const { sql, measure, env } = scene;
    const reads = countRecordReads(scene);
    await sql.rows(
      ...graph(23),
      'ALTER TABLE e ADD tenant int, ADD tags text[]',
      `INSERT INTO e SELECT g / 10, g * g % 23, g % 7, nullif(g % 4, 3), ARRAY['t' || g % 3] FROM generate_series(0, 229) g`,
      'CREATE TABLE shown (a int REFERENCES v, b int REFERENCES v, w int)',
      'CREATE INDEX ON shown (a)',
      'CREATE INDEX ON shown (b)',
      'CREATE ROLE app',
      'GRANT ALL ON e, v TO app',
      'ALTER TABLE e ENABLE ROW LEVEL SECURITY',
      'CREATE POLICY own ON e USING (true)',
    );
    const queries = [
      "SELECT key, min(depth) FROM traverse('e', 'v/1', 1, 3) GROUP BY 1",
      "SELECT key, depth FROM traverse('e', 'v/4', 1, 2, 'inbound')",
      "SELECT sum((edge->>'w')::int) FROM shortest_path('e', 'v/1', 'v/18', 'outbound', 'w')",
      'WITH RECURSIVE r (id) AS (SELECT 1 UNION SELECT b FROM r JOIN e ON a = id) SELECT * FROM r',
    ];
    /** Compares with a table that has only the visible edges. Returns the records that each query has read at last. */
    const check = async (condition: string, ...changes: string[]): Promise<number[]> => {
      await sql.rows(`ALTER POLICY own ON e USING (${condition})`, 'BEGIN', ...changes);
      await sql.rows(
        'DELETE FROM shown',
        `INSERT INTO shown SELECT a, b, w FROM e WHERE ${condition}`,
      );
      const expected: string[] = [];
      for (const text of queries)
        expected.push((await measure(text.replace(/\be\b/, 'shown'))).result);
      expect(expected.join()).not.toContain('ERROR');
      const counts: number[] = [];
      await sql.rows('SET ROLE app');
      for (const programRowsMax of [4096, 0, 4096, 0]) {
        for (const [i, text] of queries.entries()) {
          const before = reads.count;
          const { result, recordsFetched } = await withThresholds({ programRowsMax }, () =>
            measure(text),
          );
          expect(result, `${condition}: ${text}`).toBe(expected[i]);
          counts[i] = Math.max(recordsFetched, reads.count - before);
        }
        // Only the first round sees its own writes.
        await sql.outcome('COMMIT');
        await env.timers.sleep(1000);
      }
      await sql.rows('RESET ROLE');
      return counts;
    };
    const mine = "tenant = current_setting('app.tenant')::int";
    for (const [condition, ...changes] of [
      [mine, 'SET app.tenant = 1'],
      [mine, 'SET app.tenant = 2'],
      [mine, 'UPDATE e SET tenant = 3 - tenant WHERE a < 9'],
      [`${mine} OR tags && '{t1}'`],
      ['true'],
    ]) {
      const [reach, paths, path, recursion] = await check(condition!, ...changes);
      expect
        .soft(Math.max(reach!, paths!, shards === 1 ? recursion! : 0), condition)
        .toBeLessThanOrEqual(2);
      // The path fetches its own edges and vertices.
      expect.soft(path, condition).toBeLessThan(20);
    }
    await sql.rows('ALTER TABLE e RENAME tenant TO old', 'ALTER TABLE e ADD tenant int DEFAULT 2');
    await check(mine, 'UPDATE e SET tenant = 1 WHERE old = 2');
    await check('false');
    await check("to_jsonb(e) ->> 'tenant' = '1'");
  }),
);
