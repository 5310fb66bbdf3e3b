import { Prng } from '@themisdb/base';
import { describe, expect, test } from 'vitest';
import { TestDatabase } from '../../testing/test-database.ts';

// A vector index keeps its recall and speed after any sequence of writes.

const dimension = 12;
const measures = {
  l2: 'APPROX_NEAR_L2(d.v, @v)',
  cosine: 'APPROX_NEAR_COSINE(d.v, @v) DESC',
  innerProduct: 'APPROX_NEAR_INNER_PRODUCT(d.v, @v) DESC',
} as const;

describe.each(['l2', 'cosine', 'innerProduct'] as const)('by %s', (metric) => {
  const prng = new Prng(3);
  const noise = (): number[] =>
    Array.from({ length: dimension }, () => prng.float() + prng.float() - 1);
  const centres = Array.from({ length: 30 }, noise);
  const random = (): number[] => {
    const offset = noise();
    return prng.pick(centres).map((each, i) => each + offset[i]! / 2);
  };
  const index = { type: 'vector', fields: ['v'], params: { dimension, metric } } as never;
  const dot = (a: number[], b: number[]): number =>
    a.reduce((sum, each, i) => sum + each * b[i]!, 0);
  const scoreOf = (a: number[], b: number[]): number =>
    metric === 'l2'
      ? 2 * dot(a, b) - dot(a, a)
      : dot(a, b) / (metric === 'cosine' ? Math.hypot(...a) : 1);

  /**
   * Measures the recall for the ten nearest neighbours, and the number of documents that one search
   * reads.
   */
  async function measure(database: TestDatabase): Promise<{ recall: number; reads: number }> {
    // The graph is built in the background.
    await database.env.timers.sleep(60_000);
    const all = (await database.query('FOR d IN docs RETURN [d._key, d.v]')) as [
      string,
      number[],
    ][];
    let [found, reads] = [0, 0];
    for (let i = 0; i < 30; i++) {
      const v = random();
      const run = await database.start(
        `FOR d IN docs SORT ${measures[metric]} LIMIT 10 RETURN d._key`,
        { v },
      );
      const keys = await run.all();
      const scored = all.map(([key, each]) => ({ key, score: scoreOf(each, v) }));
      const nearest = scored.sort((a, b) => b.score - a.score).slice(0, 10);
      found += nearest.filter(({ key }) => keys.includes(key)).length;
      reads += run.stats.documentLookups;
    }
    return { recall: found / 300, reads: reads / 30 };
  }

  async function mustBeGood(database: TestDatabase, when: string): Promise<void> {
    const { recall, reads } = await measure(database);
    expect(recall, when).toBeGreaterThan(0.93);
    expect(reads, when).toBeLessThan(60);
  }

  const write = (
    database: TestDatabase,
    vectors: readonly number[][],
    first = 0,
  ): Promise<unknown> =>
    database.query(
      `FOR i IN 0..LENGTH(@vectors) - 1
       INSERT { _key: TO_STRING(@first + i), v: @vectors[i] } INTO docs OPTIONS { overwriteMode: "replace" }`,
      { vectors, first },
    );
  const many = (count: number): number[][] => Array.from({ length: count }, random);
  const outliers = [-9999, 3e38, 1e-30].map((each) =>
    Array.from({ length: dimension }, () => each),
  );

  test('outliers spoil nothing, even as the first vector or after their removal', () =>
    TestDatabase.with(async (database) => {
      await database.load('docs', [], [index]);
      await write(database, outliers.slice(0, 1), -1);
      await write(database, many(1000));
      await write(database, outliers, -4);
      await mustBeGood(database, 'without a graph');
      await write(database, many(4500), 1000);
      await mustBeGood(database, 'with a graph');
      await database.query('FOR i IN -4..-1 REMOVE TO_STRING(i) IN docs');
      await mustBeGood(database, 'after the removal');
    }));

  test('recall holds after most entries were replaced or deleted', () =>
    TestDatabase.with(async (database) => {
      await database.load('docs', [], [index]);
      await write(database, many(5200));
      await write(database, many(4500));
      await mustBeGood(database, 'replaced');
      await database.query('FOR d IN docs FILTER d.v[0] < 0.4 REMOVE d IN docs');
      await mustBeGood(database, 'deleted');
    }));
});
