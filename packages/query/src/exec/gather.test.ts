import type { Coordinator } from '@themisdb/coordinator';
import { longTest } from '@themisdb/testing/effort';
import { describe, expect, test, vi } from 'vitest';
import { TestDatabase } from '../testing/test-database.ts';

const documents = Array.from({ length: 500 }, (_, n) => ({
  _key: `k${n}`,
  n,
  half: n / 2,
  group: `g${n % 7}`,
  tags: [n % 3, n % 5],
  at: { x: n % 11, y: null },
}));

async function onShards(
  body: (database: TestDatabase) => Promise<void>,
  limits: Parameters<typeof TestDatabase.with>[1] = {},
): Promise<void> {
  const loaded = async (database: TestDatabase): Promise<void> => {
    await database.load('docs', documents, [{ fields: ['n'] }]);
    await body(database);
  };
  await TestDatabase.with(loaded, limits, 4);
}

/** Without the rule, the coordinating node reads and computes everything. */
const here = { optimizer: { rules: ['-gather-from-shards'] } };

const queries = [
  'FOR d IN docs FILTER d.n % 50 == @x RETURN d',
  'FOR d IN docs FILTER d.n % 50 == @x RETURN [d.half, d.at.x, d.at]',
  'FOR d IN docs LET m = d.n * 2 FILTER m % 100 == @x SORT m RETURN [m, d._key, d._rev != null]',
  'FOR d IN docs FILTER d.group == "g3" LIMIT 5, 10 RETURN d.n',
  'FOR d IN docs SORT d.half DESC, d.n LIMIT 3, 4 RETURN d',
  'FOR d IN docs SORT d.at.x, d.n LIMIT 9 RETURN d.n + LENGTH(d)',
  'FOR d IN docs COLLECT AGGREGATE a = AVG(d.half), s = SUM(d.n), v = VARIANCE(d.n) RETURN [a, s, ROUND(v)]',
  'FOR d IN docs COLLECT g = d.group WITH COUNT INTO c RETURN [g, c]',
  'FOR d IN docs COLLECT g = d.group, x = d.at.x AGGREGATE u = COUNT_DISTINCT(d.tags), m = MAX(d.n) RETURN [g, x, u, m]',
  'FOR d IN docs FILTER d.n < 0 COLLECT AGGREGATE s = SUM(d.n), c = COUNT(1) RETURN [s, c]',
  'FOR d IN docs FILTER d.n > 100 && d.n < 200 COLLECT WITH COUNT INTO c RETURN c',
  'FOR d IN docs COLLECT g = d.group INTO rows = d.n RETURN [g, SUM(rows)]',
  'LET top = 400 FOR d IN docs FILTER d.n >= top COLLECT g = d.group AGGREGATE l = MIN(d._key) RETURN { g, l }',
  'FOR d IN docs FILTER d.n < 3 FOR e IN docs FILTER e.n == d.n + 1 RETURN [d.n, e.n]',
  'FOR d IN docs FOR e IN docs FILTER e._key == CONCAT("k", d.at.x) RETURN [d.n, e.half]',
  'FOR d IN docs FOR e IN docs FILTER e.half == d.n RETURN [d, e.group]',
  'FOR d IN docs FOR e IN docs FILTER e.half == d.n COLLECT g = e.group AGGREGATE s = SUM(d.n) RETURN [g, s]',
  'FOR d IN docs FOR t IN d.tags FOR e IN docs FILTER e._key == CONCAT("k", t) SORT e.n DESC LIMIT 7 RETURN [d, e]',
  'FOR d IN docs FOR t IN d.tags COLLECT tag = t WITH COUNT INTO c RETURN [tag, c]',
  'FOR d IN docs SORT d.group LIMIT 20, 100 RETURN d.n',
  'FOR d IN docs SORT d.n COLLECT AGGREGATE ns = PUSH(d.n) RETURN ns',
  // The subqueries depend on outer rows of which only some attributes are decoded.
  'FOR d IN docs FILTER d._key == "k14" RETURN (FOR e IN docs FILTER e.at.x + d.at.x == 9 SORT e.half - d.n LIMIT 2 RETURN e.n)',
  'FOR d IN docs FILTER d._key == "k14" RETURN (FOR e IN docs FILTER e.half > d.n COLLECT WITH COUNT INTO c RETURN c + LENGTH(d.tags))',
  'FOR d IN docs FILTER d._key == "k14" RETURN [d, (FOR e IN docs FILTER e.half * 2 < d.at.x RETURN e.n)]',
  'RETURN [SUM(FOR d IN docs FILTER d.half > 100 RETURN d.n), @x]',
];

/** Lets the planner assume that other nodes lead some shards. */
function spread({ store }: TestDatabase): void {
  vi.spyOn(store.fragments, 'areSpread', 'get').mockReturnValue(true);
}

describe('a query on several shards', () => {
  test('pushes a short index scan down only while another node leads a shard', () =>
    onShards(async (database) => {
      const isPushedDown = async (): Promise<boolean> => {
        const run = await database.start(
          'PROFILE FOR d IN docs FILTER d.n < 9 SORT d.half LIMIT 3 RETURN d',
        );
        expect(await run.all()).toHaveLength(3);
        return run.profile!.planText.includes('on each of 4 shards');
      };
      expect(await isPushedDown()).toBe(false);
      spread(database);
      expect(await isPushedDown()).toBe(true);
    }));

  test('returns the same rows with and without pushdown', longTest, () =>
    onShards(async (database) => {
      spread(database);
      const unused: string[] = [];
      for (const text of queries) {
        const params = text.includes('@x') ? { x: 0 } : {};
        const rows = await database.query(text, params);
        expect(rows, text).toEqual(await database.query(text, params, here));
        expect(rows.length, text).toBeGreaterThan(0);
        const plan = await database.query(`EXPLAIN ${text}`, params);
        if (!JSON.stringify(plan).includes('on each of 4 shards')) unused.push(text);
      }
      // Four queries are not pushed down: the first shard's first rows satisfy a LIMIT, COLLECT INTO and PUSH need
      // all rows on the coordinator, and an index scan must keep its order.
      expect(unused.map((text) => /LIMIT 5|INTO rows|FOR e|PUSH/.exec(text)?.[0])).toEqual([
        'LIMIT 5',
        'INTO rows',
        'FOR e',
        'PUSH',
      ]);
    }),
  );

  test('runs on the shards inside a transaction, until it writes to the collection', () =>
    onShards(async (database) => {
      const text = 'PROFILE FOR d IN docs COLLECT AGGREGATE s = SUM(d.n) RETURN s';
      const transaction = database.store.begin();
      const sumAndShards = async (): Promise<unknown[]> => {
        const run = await database.start(text, {}, {}, { transaction });
        const [sum] = await run.all();
        return [sum, run.profile!.nodes.find(({ type }) => type === 'gather')!.shards?.length];
      };
      expect(await sumAndShards()).toEqual([124_750, 4]);
      await database.query('INSERT { n: 250 } INTO docs', {}, {}, { transaction });
      expect(await sumAndShards()).toEqual([125_000, undefined]);
      transaction.rollback();
    }));

  test('a serializable transaction conflicts with a write to the data that the shards read for it', () =>
    onShards(async (database) => {
      await database.load('totals', []);
      const transaction = database.store.begin();
      const count = 'FOR d IN docs FILTER d.half >= 0 COLLECT WITH COUNT INTO c RETURN c';
      const [total] = await database.query(count, {}, {}, { transaction });
      await database.query('INSERT { half: 1 } INTO docs');
      await database.query('INSERT { total: @total } INTO totals', { total }, {}, { transaction });
      await expect(transaction.commit()).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
    }));

  test('a cached plan is replaced when the number of shards changes', () =>
    onShards(async (database) => {
      const text = 'PROFILE FOR d IN docs COLLECT AGGREGATE s = SUM(d.n) RETURN s';
      const planText = async (): Promise<string> => {
        const run = await database.start(text);
        await run.all();
        return run.profile!.planText;
      };
      expect(await planText()).toContain('on each of 4 shards');
      const store = database.store as Coordinator;
      for await (const _ of store.moves.moveRange({
        range: store.shardMap.rangesOf(4)[0]!,
        from: 4,
        to: 3,
      }));
      expect(await planText()).toContain('on each of 3 shards');
    }));

  test('reports the work of each shard', () =>
    onShards(async (database) => {
      const run = await database.start('PROFILE FOR d IN docs FILTER d.n % 2 == 0 RETURN d.n');
      expect(await run.all()).toHaveLength(250);
      const node = run.profile!.nodes.find(({ shards }) => shards !== undefined)!;
      expect(node.shards!.map(({ shard }) => shard)).toEqual(
        [1, 2, 3, 4].map((n) => `shard-00${n}`),
      );
      expect(node.shards!.reduce((sum, { rows }) => sum + rows, 0)).toBe(250);
      expect(run.stats).toMatchObject({ scannedFull: 500, filtered: 250 });
      expect(run.profile!.planText).toMatch(/shard-003: \d+ rows in/);
    }));

  test('deduplicates warnings from shards, and fails with the error of a shard', () =>
    onShards(async (database) => {
      const run = await database.start('FOR d IN docs FILTER DATE_YEAR("?") == d.n RETURN d');
      await run.all();
      expect(new Set(run.warnings.map(({ message }) => message)).size).toBe(run.warnings.length);
      const failing = 'FOR d IN docs COLLECT g = d.n AGGREGATE p = UNIQUE(d) RETURN [g, p]';
      const error = await database
        .query(failing, {}, { memoryLimit: 10_000 })
        .catch((e: unknown) => e);
      expect(error).toMatchObject({ code: 'QUERY_MEMORY' });
      expect(await database.query('RETURN COUNT(docs)')).toEqual([500]);
    }));

  test('reports its distribution strategy', () =>
    onShards(async (database) => {
      const strategies = [
        'RETURN 1',
        'FOR d IN docs FILTER d._key == "k1" RETURN d',
        'FOR d IN docs RETURN d',
        'FOR d IN docs FOR e IN docs FILTER e._key == d.group RETURN e',
      ].map((text) => database.engine.explain({ text, namespace: 'default' }).strategy);
      expect(strategies).toEqual([undefined, 'single shard', 'scatter-gather', 'cross-shard join']);
    }));
});
