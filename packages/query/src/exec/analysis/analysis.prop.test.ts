import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { sampleByEffort } from '@themisdb/testing/effort';
import { randomGraph, type RandomGraph } from '../../testing/random-graph.ts';
import { TestDatabase } from '../../testing/test-database.ts';

/** Checks components against a search from every vertex, and ranks against the PageRank equation. */
test.each(sampleByEffort([1, 2, 3, 4], 1))(
  'analyses of random graphs are right (seed %i)',
  async (seed) => {
    const prng = new Prng(seed);
    const graph = randomGraph(prng);
    await TestDatabase.with(async (database) => {
      await database.load('towns', graph.towns);
      await database.load('roads', graph.roads, [], 'edge');
      const ends = { from: ['towns'], to: ['towns'] };
      const edgeDefinitions = [{ collection: 'roads', ...ends }];
      await database.store.createGraph('default', { name: 'map', edgeDefinitions });
      const rows = async <Row>(name: string): Promise<Row[]> =>
        (await database.query(`FOR r IN ${name}("map") RETURN r`)) as Row[];

      const components = await rows<{ vertex: string; component: string; size: number }>(
        'CONNECTED_COMPONENTS',
      );
      for (const { vertex, component, size } of components) {
        const joined = reachable(graph, vertex);
        expect(size).toBe(joined.size);
        expect(joined).toContain(component);
      }
      expect(new Set(components.map(({ component }) => component)).size).toBe(
        new Set(components.map(({ vertex }) => [...reachable(graph, vertex)].sort().join())).size,
      );

      const ranks = new Map(
        (await rows<{ vertex: string; rank: number }>('PAGERANK')).map((row) => [
          row.vertex,
          row.rank,
        ]),
      );
      const outgoing = (vertex: string): number =>
        graph.roads.filter(({ _from }) => _from === vertex).length;
      const lost = [...ranks].reduce((sum, [v, rank]) => sum + (outgoing(v) === 0 ? rank : 0), 0);
      for (const [vertex, rank] of ranks) {
        const followed = graph.roads
          .filter(({ _to }) => _to === vertex)
          .reduce((sum, { _from }) => sum + ranks.get(_from)! / outgoing(_from), 0);
        const expected = 0.15 / ranks.size + 0.85 * (followed + lost / ranks.size);
        expect(rank).toBeCloseTo(expected, 7);
      }
    });
  },
);

function reachable({ roads }: RandomGraph, start: string): Set<string> {
  const found = new Set([start]);
  for (const vertex of found) {
    for (const { _from, _to } of roads) {
      if (_from === vertex) found.add(_to);
      if (_to === vertex) found.add(_from);
    }
  }
  return found;
}
