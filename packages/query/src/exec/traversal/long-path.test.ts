import { expect, test } from 'vitest';
import { TestDatabase } from '../../testing/test-database.ts';

const places = 300;

/** A ring whose edges alternate between two collections with the same keys. */
async function withRing(body: (database: TestDatabase) => Promise<void>): Promise<void> {
  await TestDatabase.with(async (database) => {
    const keys = Array.from({ length: places }, (_, i) => i);
    await database.load(
      'places',
      keys.map((i) => ({ _key: `p${i}` })),
    );
    for (const [first, collection] of ['roads', 'rails'].entries()) {
      const edges = keys
        .filter((i) => i % 2 === first)
        .map((i) => ({
          _key: `e${Math.floor(i / 2)}`,
          _from: `places/p${i}`,
          _to: `places/p${(i + 1) % places}`,
        }));
      await database.load(collection, edges, [], 'edge');
    }
    await body(database);
  });
}

test.each([
  ['{}', places],
  ['{ uniqueVertices: "path" }', places - 1],
  ['{ order: "bfs" }', places],
  ['{ order: "weighted" }', places],
])('a long path around a ring ends where it repeats itself: %s', async (options, rows) => {
  await withRing(async (database) => {
    const count = `FOR v IN 1..1000000 OUTBOUND "places/p7" roads, rails OPTIONS ${options}
      COLLECT WITH COUNT INTO rows RETURN rows`;
    expect(await database.query(count)).toEqual([rows]);
  });
});

test('a path may return to a vertex by another edge, far from where it began', async () => {
  await withRing(async (database) => {
    const back = [{ _key: 'e0', _from: 'places/p200', _to: 'places/p100' }];
    await database.load('ferries', back, [], 'edge');
    const count = `FOR v IN 1..1000000 OUTBOUND "places/p0" roads, rails, ferries
      COLLECT WITH COUNT INTO rows RETURN rows`;
    // One path goes around the ring. The other takes the ferry from p200 to p100, and ends because it has
    // already used the edges up to p200.
    expect(await database.query(count)).toEqual([places + 1]);
  });
});
