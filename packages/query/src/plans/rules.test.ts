import { objectFrom } from '@themisdb/base';
import { describe, expect, test } from 'vitest';
import { indexKinds } from '@themisdb/models';
import { ruleNames } from '@themisdb/planner';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { TestDatabase } from '../testing/test-database.ts';

const rules = ruleNames(indexKinds);

/** For each rule, a query that it changes. The resulting plans are in testdata/explain. */
const examples: Readonly<Record<string, string>> = {
  'fold-constants': 'FOR d IN docs FILTER d.n > 1 + 1 RETURN d.n',
  'inline-subqueries': 'FOR x IN (FOR d IN docs FILTER d.n > 1 RETURN d) RETURN x.n',
  'inline-lets': 'FOR d IN docs LET n = d.n FILTER n == 2 RETURN d.t',
  'inline-object-attributes':
    'FOR x IN (FOR d IN docs RETURN { m: d.n, t: d.t }) FILTER x.m == 3 RETURN x.t',
  'remove-unnecessary-calculations': 'FOR d IN docs LET m = d.n * 2 RETURN d.n',
  'optimize-subqueries':
    'FOR d IN docs RETURN FIRST(FOR e IN docs FILTER e.n > d.n SORT e.n RETURN e.t)',
  'remove-redundant-sorts': 'FOR d IN docs SORT d.t, d.n LIMIT 5 SORT d.t RETURN d.n',
  'simplify-conditions': 'FOR d IN docs FILTER d.n == 3 || 1 == 2 RETURN d.t',
  'optimize-min-max': 'FOR d IN docs COLLECT AGGREGATE n = MAX(d.n) RETURN n',
  'join-subqueries':
    'FOR d IN docs FILTER d._key == "k3" FILTER d.n IN (FOR e IN docs FOR i IN 1..100 RETURN e.n) RETURN d.t',
  'replace-count-with-join':
    'FOR d IN docs FILTER LENGTH(FOR e IN docs FILTER e.n == d.n * 2 LIMIT 1 RETURN 1) > 0 RETURN d.n',
  'memoize-subqueries':
    'FOR d IN docs RETURN [d.n, (FOR e IN docs FILTER e.t == d.t COLLECT AGGREGATE s = SUM(e.n) RETURN s)]',
  'hash-subqueries':
    'FOR i IN 1..100 FILTER i == 50 || LENGTH(FOR e IN docs FILTER e.n * 2 == i RETURN 1) > 0 RETURN i',
  'join-after-limit':
    'FOR d IN docs LET s = (FOR e IN docs FILTER e.n < d.n RETURN 1) SORT d.t, d.n LIMIT 2 RETURN s',
  'fetch-after-offset': 'FOR i IN 1..3 FOR d IN docs FILTER d.n >= i LIMIT 25, 2 RETURN d.t',
  'split-filters': 'FOR d IN docs FILTER d.n > 1 && d.t == "a" RETURN d.n',
  'factor-disjunctions':
    'FOR d IN docs FOR e IN docs FILTER (d.t == e.t && d.n == 1 && e.n == 4) || (d.t == e.t && d.n == 2 && e.n > 5) RETURN [d.n, e.n]',
  'move-filters-up': 'FOR d IN docs FOR i IN 1..2 FILTER d.n == 1 RETURN [d.n, i]',
  'replace-or-with-in': 'FOR d IN docs FILTER d.t == "a" || d.t == "b" RETURN d.n',
  'order-joins':
    'FOR a IN docs FOR b IN docs FOR e IN docs FOR c IN docs FILTER a.n == c.n && b.n == c.n + 1 && e.n == c.n + 2 && c._key == "k3" RETURN [a.t, b.t]',
  'evaluate-subqueries-once':
    'FOR d IN docs LET s = (FOR e IN docs RETURN e.n) RETURN [d.n, SUM(s)]',
  'optimize-count': 'FOR d IN docs COLLECT WITH COUNT INTO n RETURN n',
  'use-geo-index': 'FOR d IN docs FILTER GEO_DISTANCE(d.at, [0, 0]) < 200000 RETURN d.n',
  'use-geo-index-for-sort': 'FOR d IN docs SORT GEO_DISTANCE(d.at, [0, 0]) LIMIT 2 RETURN d.n',
  'match-positive-scores': 'FOR d IN docs LET s = FULLTEXT(d.t, "b") FILTER s > 0 RETURN [d.n, s]',
  'use-text-index': 'FOR d IN docs FILTER PHRASE(d.t, "b") RETURN d.n',
  'use-text-index-for-sort': 'FOR d IN docs SORT FULLTEXT(d.t, "b") DESC LIMIT 2 RETURN d.n',
  'count-words-by-index': 'FOR d IN docs SORT FULLTEXT(d.t, "b"), d.n RETURN d.n',
  'score-by-index': 'FOR d IN docs FILTER FULLTEXT(d.t, "b") RETURN d.n * FULLTEXT(d.t, "b")',
  'settle-by-index': 'FOR d IN docs FILTER GEO_DISTANCE(d.at, [0, 0]) < 200000 RETURN d.n',
  'use-time-series': 'FOR p IN cpu FILTER p.host == "b" && p.time > 1000 RETURN p.value',
  'limit-points-per-series': 'FOR p IN cpu SORT p.time DESC LIMIT 2 RETURN p.value',
  'read-ends-of-series':
    'FOR p IN cpu COLLECT host = p.host AGGREGATE t = MAX(p.time) RETURN [host, t]',
  'total-buckets-of-series':
    'FOR p IN cpu COLLECT t = TIME_BUCKET(p.time, 2000) AGGREGATE s = SUM(p.value) RETURN [t, s]',
  'use-indexes': 'FOR d IN docs FILTER d.n == 3 RETURN d.t',
  'hash-join': 'FOR d IN docs FOR e IN docs FILTER e.t == d.t RETURN [d.n, e.n]',
  'use-vector-index': 'FOR d IN docs SORT APPROX_NEAR_L2(d.at, [3.2, 3.2]) LIMIT 2 RETURN d.n',
  'use-index-for-sort': 'FOR d IN docs SORT d.n LIMIT 2 RETURN d.t',
  'sort-limit': 'FOR d IN docs SORT d.t LIMIT 2 RETURN d.t',
  'move-filters-into-scan': 'FOR d IN docs FILTER d.t == "a" RETURN d.n',
  'reduce-traversals': 'FOR v IN 1..3 ANY "docs/k0" links COLLECT n = v.n RETURN n',
  'optimize-traversals': 'FOR v, e IN 1..2 OUTBOUND "docs/k0" links FILTER e.n > 0 RETURN v.n',
  'limit-into-scan': 'FOR d IN docs FILTER d.t == "a" LIMIT 1 RETURN d.t',
  'reduce-modification-to-key': 'FOR d IN docs UPDATE d WITH { x: 1 } IN docs',
  'reduce-extraction-to-projection': 'FOR d IN docs RETURN d.t',
  'late-document-materialization':
    'FOR d IN docs SORT d.t DESC, d.n LIMIT 2 RETURN d.n + LENGTH(d)',
  'use-covering-index': 'FOR d IN docs FILTER d.n > 4 RETURN d.n',
  'route-by-shard-key': 'FOR d IN placed FILTER d.t == "a" RETURN d.n',
  'gather-from-shards': 'FOR d IN docs COLLECT t = d.t AGGREGATE n = SUM(d.n) RETURN [t, n]',
};

const links = [0, 1, 2].map((n) => ({ _from: `docs/k${n}`, _to: `docs/k${n + 1}`, n }));
const points = Array.from({ length: 12 }, (_, n) => ({
  time: n * 500,
  value: n,
  host: 'abc'[n % 3],
}));
const documents = Array.from({ length: 12 }, (_, n) => ({
  _key: `k${n}`,
  n,
  t: 'abc'[n % 3],
  at: [n, n],
}));

describe('every rule', () => {
  test('has an example', () => {
    // Only SQL has derived tables. Its plans are tested in the package `sql-session`.
    const names = [
      ...Object.keys(examples),
      'hash-derived-tables',
      'push-filters-into-subqueries',
      'push-limit-into-subqueries',
      'read-partitions-in-order',
      'simplify-outer-joins',
      'reverse-semi-joins',
      'limit-windows',
      'match-indexed-expressions',
      'sort-by-attribute',
      'merge-lateral-lookups',
      'reuse-function-results',
      'draw-for-each-row',
      'replace-exists-with-in',
      'use-exclusion-index',
      'use-included-columns',
      'limit-before-grouping',
      'fetch-in-order',
      'follow-links',
      'read-stored-floats',
      'remove-redundant-grouping',
    ];
    expect(names.sort()).toEqual(rules.toSorted());
  });

  test.each(sampleByEffort(Object.entries(examples), 10))(
    '%s changes the plan, but not the result',
    async (name, text) => {
      const shards = name === 'gather-from-shards' ? 3 : 1;
      const body = async (database: TestDatabase): Promise<void> => {
        const params = objectFrom({ dimension: 2, metric: 'l2' });
        await database.load('docs', documents, [
          { fields: ['n'] },
          { type: 'geo', fields: ['at'] },
          { type: 'vector', fields: ['at'], params },
          { type: 'text', fields: ['t'] },
        ]);
        await database.store.createCollection('default', { name: 'placed', shardKey: 't' });
        await database.query('FOR d IN docs INSERT { t: d.t, n: d.n } INTO placed');
        await database.load('links', links, [], 'edge');
        await database.load('cpu', points, [], 'timeseries');
        const explain = (off: string[]): { rules: readonly string[]; plan: string } => {
          const options = { optimizer: { rules: off } };
          const explained = database.engine.explain({ text, namespace: 'default', options });
          return {
            rules: explained.rules,
            plan: explained.nodes.map((node) => node.text).join('\n'),
          };
        };
        const on = explain([]);
        const off = explain([`-${name}`]);
        expect(on.rules).toContain(name);
        expect(off.rules).not.toContain(name);
        expect(on.plan).not.toBe(off.plan);
        const rows = await database.query(text);
        const without = await database.query(text, {}, { optimizer: { rules: [`-${name}`] } });
        expect(without.sort()).toEqual(rows.sort());
      };
      await TestDatabase.with(body, {}, shards);
    },
  );

  test('decodes the attributes that a sort does not need after its LIMIT, if they are many', async () => {
    await TestDatabase.with(async (database) => {
      const rows = Array.from({ length: 9 }, (_, n) => ({ k: n % 2, n, a: n, b: -n, c: [n] }));
      await database.load('c', rows, [{ fields: ['k'] }]);
      const text = 'FOR d IN c FILTER d.k == 1 SORT d.n DESC LIMIT 1 RETURN [d.a, d.b, d.c, d.x]';
      expect(database.engine.explain({ text, namespace: 'default' }).planText).toContain(
        'decode d',
      );
      expect(await database.query(text)).toEqual([[7, -7, [7], null]]);
    });
  });

  test('chooses a hash join over an index range, and for a table of any size', async () => {
    await TestDatabase.with(async (database) => {
      const rows = Array.from({ length: 400 }, (_, n) => ({ n, k: n % 200 }));
      await database.load('c', rows, [{ fields: ['n'] }]);
      const text = 'FOR a IN c FOR b IN c FILTER b.k == a.k && b.n > a.n RETURN b.n - a.n';
      for (const count of [400, 1e8]) {
        database.store.statistics.approximateCount = () => count;
        const run = await database.start(text);
        expect(await run.all()).toEqual(rows.slice(200).map(() => 200));
        expect(run.stats).toMatchObject({ scannedFull: 800, scannedIndex: 0, planCached: false });
      }
    });
  });

  test(
    'keeps the result of a hash join whose table is reduced to the outer keys',
    longTest,
    async () => {
      await TestDatabase.with(async (database) => {
        const keyed = (length: number, keys: number): unknown[] =>
          Array.from({ length }, (_, n) => ({ n, k: n % keys === 0 ? null : n % keys }));
        await database.load('few', keyed(60, 20));
        await database.load('many', keyed(5000, 500));
        const text = 'FOR a IN few FOR b IN many FILTER b.k == a.k RETURN [a.n, b.n]';
        const run = await database.start(text);
        const rows = await run.all();
        const looped = text.replace('b.k == a.k', '[b.k] IN [[a.k]]');
        expect(rows).toHaveLength(600);
        expect(rows).toEqual(await database.query(looped));
        const full = await database.start(
          text.replace('IN few', 'IN many').replace('b.k == a.k', 'b.k == a.n'),
        );
        await full.all();
        expect(run.stats.peakMemoryUsage).toBeLessThan(full.stats.peakMemoryUsage / 2);
      });
    },
  );

  test('that does not exist raises a warning', async () => {
    await TestDatabase.with(async (database) => {
      const run = await database.start('RETURN 1', {}, { optimizer: { rules: ['-use-indices'] } });
      await run.all();
      expect(run.warnings[0]?.message).toContain('Did you mean use-indexes?');
    });
  });
});
