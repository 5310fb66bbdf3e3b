import { objectFrom, type Value } from '@themisdb/base';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { describe, expect, test, vi } from 'vitest';
import { makeQueryEngine } from './engine.ts';
import type { QueryEngine } from './contract/query-engine.ts';
import { TestDatabase } from './testing/test-database.ts';

const endless = 'FOR i IN 1..1000000000 FILTER i < 0 RETURN i';
const rows = Array.from({ length: 2000 }, (_, i) => ({ n: i, text: 'x'.repeat(100) }));

/** Simulated time does not advance during computation, so this engine advances it on each clock read. */
function slowEngine({ env, store }: TestDatabase): QueryEngine {
  let ms = 0;
  const clock = { nowMs: () => 0, monotonicMs: () => ms++ };
  return makeQueryEngine({ store, env: { clock, timers: env.timers, random: env.random } });
}

/** The error code a query ends with. */
async function codeOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => 'no error',
    (error: { code: unknown }) => error.code,
  );
}

describe('one expression does not block the event loop', () => {
  test.each(
    sampleByEffort(
      [
        'RETURN LEVENSHTEIN_DISTANCE(REPEAT("ab", 500000), REPEAT("ba", 500000))',
        'RETURN NGRAM_POSITIONAL_SIMILARITY(REPEAT("ab", 500000), REPEAT("ba", 500000), 1000)',
        'RETURN SHA512(REPEAT("ab", 8000000))',
        'RETURN LENGTH((1..3000000)[* RETURN SHA512(CURRENT)])',
        'RETURN LENGTH((1..1000)[* RETURN RANDOM_TOKEN(65000)])',
        'RETURN SUM((1..1000000)[* RETURN DATE_YEAR(DATE_ADD("2020-01-01", CURRENT, "d", "Europe/Berlin"))])',
        'RETURN LENGTH(UNIQUE(1..5000000))',
        'LET a = NOOPT(1..1000) LET b = NOOPT(a[* RETURN a]) RETURN HIGHLIGHT(b, "x") == 1',
        'LET a = NOOPT(1..1000) LET b = NOOPT(a[* RETURN a]) RETURN PHRASE(b, "x")',
        'RETURN TOKENS(REPEAT("a ", 500000), {type: "text", properties: {locale: "en", stopwords: ["a"]}})',
        'LET t = NOOPT(REPEAT("1", 1000000)) FOR i IN 1..900 FILTER [t][i - i] + i < 0 RETURN 1',
        'FOR i IN 1..10 FILTER LENGTH(OUTERSECTION(1..3000000, i..3000001)) > 0 RETURN i',
        'FOR i IN 1..10 SORT SUM(i..10000000) RETURN i',
        'FOR i IN 1..10 COLLECT x = MAX(i..10000000) RETURN x',
        'FOR i IN 1..1000 LET a = (1..100000)[* RETURN [CURRENT]] FILTER a == [i] RETURN i',
        'FOR d IN docs FILTER d.n IN (1..3000000)[* RETURN CURRENT % 7 == 8 ? 1 : 2] RETURN 1',
        'FOR n IN notes SEARCH ANALYZER(n.text IN TOKENS(REPEAT("a b ", 500000), "text_en"), "text_en") RETURN 1',
        'FOR p IN points FILTER p.time > LENGTH(UNIQUE(1..5000000)) RETURN 1',
      ],
      4,
    ),
  )('%s', async (text) => {
    await TestDatabase.with(async (database) => {
      await database.load('docs', rows);
      await database.load('notes', [{ text: 'c' }], [{ type: 'text', fields: ['text'] }]);
      await database.load('points', [], [], 'timeseries');
      const run = await database.start(text);
      const reading = codeOf(run.all());
      // Other work runs, and can kill the query in the middle of the expression.
      for (let turn = 0; turn < 20; turn++) await database.env.timers.yield();
      expect(run.state).toBe('running');
      run.kill();
      expect(await reading).toBe('QUERY_KILLED');
      expect(await database.query('RETURN LENGTH(docs)')).toEqual([2000]);
    });
  });
});

test('an expression of many short parts is suspended between them', async () => {
  const parts = Array.from(
    { length: 200 },
    (_, i) => `LENGTH(UPPER(CONCAT(t, ${i}))) + (t + ${i})`,
  );
  const text = `LET t = NOOPT(REPEAT("a", 20000)) RETURN [${parts.join()}]`;
  await TestDatabase.with(async (db) => {
    const yields = vi.spyOn(db.env.timers, 'yield');
    expect(await db.query(text)).toEqual([parts.map((_, i) => 20_000 + String(i).length + i)]);
    expect(yields.mock.calls.length).toBeGreaterThan(50);
    expect(yields.mock.calls.length).toBeLessThan(500);
  });
});

test('a one-megabyte query is parsed and planned in time slices', longTest, async () => {
  await TestDatabase.with(async ({ env, store }) => {
    let turns = 0;
    let ms = 0;
    const clock = { nowMs: () => 0, monotonicMs: () => ms++ };
    const engine = makeQueryEngine({
      store,
      env: { clock, timers: env.timers, random: env.random },
      onTimeSlice: (query) => (turns += query === undefined ? 0 : 1),
    });
    const text = `RETURN LENGTH([${Array.from({ length: 130_000 }, (_, i) => i).join()}])`;
    const request = { text, namespace: 'default' };
    await engine.preparse(request);
    expect(turns).toBeGreaterThan(50);
    expect(engine.preparse(request)).toBeUndefined();
    expect(await (await engine.execute(request)).all()).toEqual([130_000]);
  });
});

test('a long computed array is built and indexed once, even across time slices', async () => {
  await TestDatabase.with(async (database) => {
    let turns = 0;
    const { env, store } = database;
    const engine = makeQueryEngine({
      store,
      env,
      onTimeSlice: (query) => (turns += query ? 1 : 0),
    });
    const text =
      'LET known = (FOR i IN 1..20000 RETURN { n: i }) FOR x IN 1..2000 FILTER x IN known[*].n RETURN 1';
    const run = await engine.execute({ text, namespace: 'default' });
    expect(await run.all()).toHaveLength(2000);
    expect(turns).toBeLessThan(200);
  });
});

describe('many comparisons of parameters run in time slices', () => {
  const object = (size: number): Value =>
    objectFrom(Object.fromEntries(Array.from({ length: size }, (_, i) => [`k${i}`, i])));
  const text = 'x'.repeat(100_000);
  test.each<[string, Value, Value]>([
    ['@a == @b', object(400), object(400)],
    ['@a < @b', objectFrom({}), object(1000)],
    ['@a IN [@b]', `${text}a`, `${text}b`],
    ['[@a] ANY == @b', `${text}a`, `${text}b`],
    ['@a IN @b', object(400), Array.from({ length: 200 }, (_, i) => i)],
  ])('%s', async (comparison, a, b) => {
    await TestDatabase.with(async ({ env, store }) => {
      const slicesWith = async (params: Record<string, Value>): Promise<number> => {
        let slices = 0;
        let ms = 0;
        const clock = { nowMs: () => 0, monotonicMs: () => (ms += 10) };
        const engine = makeQueryEngine({
          store,
          env: { clock, timers: env.timers, random: env.random },
          onTimeSlice: () => slices++,
        });
        const query = `RETURN [${Array.from({ length: 500 }, () => comparison).join()}]`;
        await (await engine.execute({ text: query, namespace: 'default', params })).all();
        return slices;
      };
      expect(await slicesWith({ a, b })).toBeGreaterThan((await slicesWith({ a: 1, b: 2 })) + 4);
    });
  });
});

test('a plan holds few copies of parameters, and none of a large one', async () => {
  await TestDatabase.with(async ({ env, store }) => {
    const engine = makeQueryEngine({ store, env });
    const copiesOf = (list: Value, count: number): number => {
      const text = `FOR i IN 1..2 RETURN [${Array.from({ length: count }, () => 'i IN @list').join()}]`;
      const plan = engine.explain({ text, namespace: 'default', params: { list } });
      return JSON.stringify(plan).match(/IN \[/g)?.length ?? 0;
    };
    expect(copiesOf([1], 1)).toBeGreaterThan(0);
    expect(copiesOf([Array.from({ length: 1000 }, () => 1)], 1)).toBe(0);
    const example = objectFrom({ a: Array.from({ length: 1000 }, () => 1) });
    const text = 'UPSERT @example INSERT {} UPDATE {} IN c';
    await store.createCollection('default', { name: 'c' });
    expect(() => engine.explain({ text, namespace: 'default', params: { example } })).toThrow(
      'too large to plan',
    );
    expect(copiesOf([1], 300)).toBe(copiesOf([1], 100));
  });
});

describe('a runaway query fails alone and the engine lives on', () => {
  test('by time', async () => {
    await TestDatabase.with(async (database) => {
      const engine = slowEngine(database);
      const request = { text: endless, namespace: 'default', options: { maxRuntimeMs: 500 } };
      const run = await engine.execute(request);
      expect(await codeOf(run.all())).toBe('QUERY_TIMEOUT');
      expect(run.state).toBe('failed');
      expect(engine.running()).toEqual([]);
      const seconds = await engine.execute({ ...request, options: { maxRuntime: 0.5 } });
      expect(await codeOf(seconds.all())).toBe('QUERY_TIMEOUT');
    });
  });

  test('not by the lists of rows that are done', longTest, async () => {
    await TestDatabase.with(async (database) => {
      const text =
        'FOR i IN 1..1000 LET l = (1..1000)[* RETURN CURRENT + i] FILTER i + 1 IN l && i + 2 IN l RETURN 1';
      const found = await database.query(text, {}, { memoryLimit: 20_000_000 });
      expect(found).toHaveLength(1000);
    });
  });

  test.each(
    sampleByEffort(
      [
        'FOR i IN 1..100000000 COLLECT x = i RETURN x',
        'FOR i IN 1..100000000 SORT -i RETURN i',
        'FOR i IN 1..100000000 RETURN DISTINCT i',
        'LET x = 1..9000000 RETURN LENGTH(x)',
        'RETURN LENGTH((1..1000)[* RETURN { "999": CURRENT }])',
        'RETURN LENGTH((1..30000)[* RETURN UPPER(CONCAT(REPEAT("x", 900), CURRENT))])',
        'RETURN LENGTH((1..30000)[* RETURN { [CURRENT]: 1 }])',
        'FOR i IN 1..100000000 COLLECT AGGREGATE all0 = PUSH(i) RETURN LENGTH(all0)',
        'FOR i IN 1..10 LET s = (FOR j IN 1..100000000 RETURN j) RETURN LENGTH(s)',
        'FOR d IN docs FOR e IN docs SORT d.n LIMIT 10000000 RETURN d',
        'FOR i IN 1..100000000 INSERT { i } INTO docs RETURN NEW',
      ],
      4,
    ),
  )('by memory, if it cannot spill: %s', async (text) => {
    await TestDatabase.with(
      async (database) => {
        await database.load('docs', rows);
        const options = { memoryLimit: 2_000_000 };
        expect(await codeOf(database.query(text, {}, options))).toBe('QUERY_MEMORY');
        expect(await database.query('RETURN LENGTH(docs)')).toEqual([2000]);
        expect(database.engine.running()).toEqual([]);
      },
      { spillBytesMax: 0 },
    );
  });

  test('by the shared memory limit, which fails the query that exceeds it', longTest, async () => {
    await TestDatabase.with(
      async (database) => {
        const text = 'FOR i IN 1..10 RETURN (1..20000)[* RETURN [CURRENT]]';
        const first = await database.start(text, {}, { batchSize: 10 });
        const batches = first.batches();
        await batches.next();
        expect(first.stats.peakMemoryUsage).toBeGreaterThan(10 * 20_000 * 56);
        const asked = database.query(text, {}, { batchSize: 10 });
        expect(await codeOf(asked)).toBe('TOO_MANY_REQUESTS');
        await batches.return?.();
        await first.close();
        expect(await database.query(text)).toHaveLength(10);
      },
      { memoryBytesTotalMax: 30_000_000 },
    );
  });

  test('by the total memory of suspended expressions', async () => {
    await TestDatabase.with(
      async (database) => {
        const text = 'RETURN LENGTH((1..100000)[* RETURN [CURRENT]])';
        const codes = await Promise.all([1, 2, 3].map(() => codeOf(database.query(text))));
        expect(new Set(codes)).toEqual(new Set(['TOO_MANY_REQUESTS', 'no error']));
        expect(await database.query(text)).toEqual([100_000]);
      },
      // One query may use three quarters of this total, which is 10 MB.
      { memoryBytesTotalMax: 13_300_000 },
    );
  });

  test('streaming needs no memory, whatever the number of rows', async () => {
    await TestDatabase.with(async (database) => {
      const text = 'FOR i IN 1..300000 FILTER i % 100000 == 0 RETURN i';
      expect(await database.query(text, {}, { memoryLimit: 20_000 })).toHaveLength(3);
    });
  });

  test('by rows', async () => {
    await TestDatabase.with(async (database) => {
      const run = await database.start('FOR i IN 1..10000 RETURN i', {}, { maxRows: 100 });
      expect(await codeOf(run.all())).toBe('QUERY_ROWS');
      expect(await database.query('FOR i IN 1..100 RETURN i', {}, { maxRows: 100 })).toHaveLength(
        100,
      );
    });
  });

  test('by kill, whether it is being read or not', async () => {
    await TestDatabase.with(async (database) => {
      await database.load('docs', rows);
      const run = await database.start('FOR d IN docs RETURN d', {}, { batchSize: 10 });
      const batches = run.batches();
      expect((await batches.next()).value).toHaveLength(10);
      expect(database.engine.running()).toMatchObject([{ id: run.id, rows: 10, state: 'running' }]);
      database.engine.kill(run.id);
      expect(database.engine.running()).toEqual([]);
      expect(await codeOf(batches.next())).toBe('QUERY_KILLED');
      expect(() => database.engine.kill(run.id)).toThrow(/No query/);

      const busy = await slowEngine(database).execute({ text: endless, namespace: 'default' });
      const reading = codeOf(busy.all());
      await database.env.timers.yield();
      busy.kill();
      expect(await reading).toBe('QUERY_KILLED');
    });
  });

  test('by a signal that aborts before it has begun to run', async () => {
    await TestDatabase.with(async (database) => {
      const controller = new AbortController();
      const starting = database.start('RETURN 1', {}, {}, { signal: controller.signal });
      controller.abort(new Error('left'));
      await expect(starting).rejects.toThrow('left');
    });
  });

  test('by its abort signal', async () => {
    await TestDatabase.with(async (database) => {
      const controller = new AbortController();
      const run = await database.start(
        'FOR i IN 1..1000000 RETURN i',
        {},
        {},
        { signal: controller.signal },
      );
      const batches = run.batches();
      await batches.next();
      controller.abort();
      expect(await codeOf(batches.next())).toBe('QUERY_KILLED');
    });
  });

  test('by length of the text', async () => {
    await TestDatabase.with(
      async (database) => {
        expect(await codeOf(database.query(`RETURN "${'x'.repeat(200)}"`))).toBe('AQL_TOO_DEEP');
      },
      { textLengthMax: 100 },
    );
  });

  test('non-numeric options are rejected', async () => {
    await TestDatabase.with(async (database) => {
      for (const options of [{ memoryLimit: -1 }, { maxRuntime: NaN }, { batchSize: -5 }]) {
        expect(await codeOf(database.query('RETURN 1', {}, options))).toBe('INVALID_FIELD');
      }
    });
  });
});

describe('long lists in a query are accepted', () => {
  const many = 130_000;
  const repeated = (part: string): string => Array.from({ length: many }, () => part).join();

  test.each([
    [`FOR d IN docs FILTER d.n IN [${repeated('1')}] RETURN d.n`, [1]],
    [`RETURN LENGTH({${Array.from({ length: many }, (_, i) => `a${i}: 1`).join()}})`, [many]],
    [`RETURN LENGTH(CONCAT(${repeated('"a"')}))`, [many]],
    ['FOR d IN docs FILTER d.n IN @list OR d.n == 7 COLLECT WITH COUNT INTO n RETURN n', [2000]],
    ['FOR d IN docs FILTER d.n NOT IN @list COLLECT WITH COUNT INTO n RETURN n', [0]],
    ['RETURN LENGTH(DOCUMENT(docs, @list))', [0]],
  ])('%.60s', longTest, async (text, expected) => {
    await TestDatabase.with(async (database) => {
      await database.load('docs', rows, [{ name: 'n', fields: ['n'] }]);
      const params = text.includes('@list')
        ? { list: Array.from({ length: many }, (_, i) => i) }
        : {};
      expect(await database.query(text, params)).toEqual(expected);
    });
  });

  test('a list of references is refused with its limit', longTest, async () => {
    await TestDatabase.with(async (database) => {
      const asked = database.query(`FOR i IN 1..1 RETURN [${repeated('i')}]`);
      await expect(asked).rejects.toMatchObject({ code: 'AQL_TOO_DEEP' });
      const subqueries = `RETURN [${Array.from({ length: 1001 }, () => '(RETURN 1)').join()}]`;
      await expect(database.query(subqueries)).rejects.toThrow('the 1000 subqueries allowed');
    });
  });
});
