import { Prng } from '@themisdb/base';
import { byEffort, sampleByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestDatabase } from '../../testing/test-database.ts';

/** The nearest neighbours are the same with and without an index, for any filter. */
const documentCount = byEffort(100, 300);
const dimension = 4;
const queriesPerSeed = byEffort(4, 30);

const values = [
  null,
  false,
  true,
  -1e300,
  -1,
  0,
  0.5,
  2 ** 52,
  2 ** 52 + 1,
  '',
  'a',
  'b',
  [],
  [0, 'a'],
  {},
];
const operators = ['==', '<', '<=', '>', '>=', 'IN'];

const orders = [
  { name: 'APPROX_NEAR_COSINE', metric: 'cosine', direction: 'DESC' },
  { name: 'APPROX_NEAR_INNER_PRODUCT', metric: 'innerProduct', direction: 'DESC' },
  { name: 'APPROX_NEAR_L2', metric: 'l2', direction: 'ASC' },
];

test.each(
  sampleByEffort(
    [
      { seed: 3, shards: 5 },
      { seed: 1, shards: 1 },
      { seed: 2, shards: 1 },
    ],
    1,
    2,
  ),
)(
  'a vector index does not change results (seed $seed, $shards shards)',
  async ({ seed, shards }) => {
    const prng = new Prng(seed);
    const documents = Array.from({ length: documentCount }, (_, i) => ({
      _key: `v${i}`,
      n: prng.below(100),
      any: prng.pick(values),
      ...(prng.below(10) > 0 && { v: randomVector(prng) }),
    }));
    const body = async (database: TestDatabase): Promise<void> => {
      const indexes = orders.map(({ metric }) => ({
        type: 'vector',
        fields: ['v'],
        params: { dimension, metric },
      }));
      await database.load('indexed', documents, [...indexes, { fields: ['n'] }]);
      await database.load('plain', documents);
      for (let i = 0; i < queriesPerSeed; i++) {
        const text = randomQuery(prng);
        const found = await database.query(text, { '@c': 'indexed' });
        expect(found, text).toEqual(await database.query(text, { '@c': 'plain' }));
        expect(database.plan(text, { '@c': 'indexed' }), text).toMatch(/index idx_\d+ /);
      }
      for (const operator of operators) {
        for (const value of seed === 1 ? values : []) {
          const text = `FOR d IN @@c FILTER d.any ${operator} @value SORT APPROX_NEAR_L2(d.v, [0, 0, 0, 0]) LIMIT 20 RETURN d._key`;
          expect(
            await database.query(text, { '@c': 'indexed', value }),
            `${operator} ${JSON.stringify(value)}`,
          ).toEqual(await database.query(text, { '@c': 'plain', value }));
        }
      }
      // The index caches the filtered attributes, including those of later writes, and reads no unnecessary records.
      const rare =
        'FOR d IN indexed FILTER d.any == "rare" SORT APPROX_NEAR_L2(d.v, [0, 0, 0, 0]) LIMIT 5 RETURN d._key';
      expect(await database.query(rare)).toEqual([]);
      await database.query('UPDATE "v7" WITH { any: "rare", v: [9, 9, 9, 9] } IN indexed');
      await database.env.timers.sleep(100);
      const run = await database.start(rare);
      expect([await run.all(), run.stats.documentLookups]).toEqual([['v7'], 1]);
    };
    await TestDatabase.with(body, {}, shards);
  },
);

function randomVector(prng: Prng): number[] {
  return Array.from({ length: dimension }, () => prng.float() * 2 - 1);
}

function randomQuery(prng: Prng): string {
  const { name, direction } = prng.pick(orders);
  const score = `${name}(d.v, ${JSON.stringify(randomVector(prng))})`;
  const filter = prng.pick(['', `FILTER d.n < ${prng.below(100)}`, `FILTER d.n % 7 == 3`]);
  const limit = `LIMIT ${prng.pick(['1', '10', '5, 20', '1000'])}`;
  return prng.below(2) === 0
    ? `FOR d IN @@c ${filter} LET score = ${score} SORT score ${direction} ${limit} RETURN [d._key, score]`
    : `FOR d IN @@c ${filter} SORT ${score} ${direction} ${limit} RETURN d._key`;
}
