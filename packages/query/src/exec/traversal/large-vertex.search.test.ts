import { expect, test } from 'vitest';
import { TestDatabase } from '../../testing/test-database.ts';

const friends = 4000;

/** Creates a supernode. A query must read only those of its edges that it needs. */
async function withHub(body: (database: TestDatabase) => Promise<void>): Promise<void> {
  const people = Array.from({ length: friends }, (_, i) => ({ _key: `p${i}` }));
  const edges = people.map(({ _key }, i) => ({
    _from: 'people/hub',
    _to: `people/${_key}`,
    since: i % 10,
  }));
  await TestDatabase.with(async (database) => {
    await database.load('people', [{ _key: 'hub' }, ...people]);
    const bySince = { name: 'by_since', fields: ['_from', 'since', 'kind'], storedValues: ['_to'] };
    await database.load('knows', edges, [bySince], 'edge');
    await body(database);
  });
}

test.each([
  ['FOR v IN OUTBOUND "people/hub" knows LIMIT 3 RETURN v', 1000],
  ['FOR v IN 1..5 ANY "people/hub" knows LIMIT 3 RETURN v', 1010],
  [
    'FOR v IN 1..3 OUTBOUND "people/hub" knows OPTIONS { order: "bfs", uniqueVertices: "global" } LIMIT 3 RETURN v',
    1000,
  ],
  // The target has only one edge, so the search expands from that side.
  ['FOR v IN OUTBOUND SHORTEST_PATH "people/hub" TO "people/p7" knows RETURN v', friends],
])('%s reads a page of edges', async (text, entriesMax) => {
  await withHub(async (database) => {
    const run = await database.start(text);
    await run.all();
    expect(run.stats.scannedIndex).toBeLessThanOrEqual(entriesMax);
    expect(run.stats.documentLookups).toBeLessThan(20);
  });
});

test.each([
  [
    'FOR v, e, p IN 1..2 OUTBOUND "people/hub" knows FILTER p.edges[*].since ALL == @since RETURN v',
    1,
  ],
  [
    'FOR v, e, p IN 1..2 OUTBOUND "people/hub" knows FILTER p.edges[*].since ALL IN [@since, 5, 5] RETURN v',
    2,
  ],
])(
  'an index on the vertex and an attribute leads to the edges wanted: %s',
  async (text, values) => {
    await withHub(async (database) => {
      const run = await database.start(text, { since: 3 });
      expect(await run.all()).toHaveLength((values * friends) / 10);
      expect(run.stats.scannedIndex).toBe((values * friends) / 10);
      expect(database.plan(text, { since: 3 })).toContain('by_since covering, since known');
    });
  },
);

test('a search by weight reads no edge whose index holds the weight', async () => {
  await withHub(async (database) => {
    const text = `FOR v IN OUTBOUND SHORTEST_PATH "people/hub" TO "people/p7" knows
      OPTIONS { weightAttribute: "since" } RETURN v._key`;
    const run = await database.start(text);
    expect(await run.all()).toEqual(['hub', 'p7']);
    expect(run.stats.documentLookups).toBeLessThan(10);
  });
});

test('all of its edges are walked within little memory, and edges are read only where needed', async () => {
  await withHub(async (database) => {
    const count = async (filter: string): Promise<unknown> => {
      const text = `FOR v, e IN OUTBOUND "people/hub" knows ${filter} COLLECT WITH COUNT INTO n RETURN n`;
      const run = await database.start(text, {}, { memoryLimit: 2_000_000 });
      return [await run.all(), run.stats.documentLookups];
    };
    expect(await count('')).toEqual([[friends], 1]);
    expect(await count('FILTER e.since == 3')).toEqual([[friends / 10], friends + 1]);
  });
});

test('long lists of wanted values can be interrupted', async () => {
  await withHub(async (database) => {
    const run = await database.start(
      'FOR v, e, p IN 1..2 OUTBOUND "people/hub" knows FILTER p.edges[*].since ALL IN @list AND p.edges[*].kind ALL IN @list RETURN v',
      { list: Array.from({ length: 30_000 }, (_, i) => i) },
    );
    const ended = run.all().catch((error: unknown) => error);
    for (let turn = 0; turn < 10; turn++) await database.env.timers.yield();
    run.kill();
    expect(await ended).toMatchObject({ code: 'QUERY_KILLED' });
  });
});
