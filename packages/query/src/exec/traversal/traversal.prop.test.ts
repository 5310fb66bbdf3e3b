import { Prng } from '@themisdb/base';
import { byEffort, seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import {
  allPaths,
  randomGraph,
  type Direction,
  type NaivePath,
  type RandomGraph,
} from '../../testing/random-graph.ts';
import { TestDatabase } from '../../testing/test-database.ts';

/**
 * Traversals of random graphs return the same paths as plain recursion: with edge indexes and without them (an `asOf`
 * read), and with filters evaluated during and after the traversal.
 */
const graphsPerSeed = byEffort(1, 6);
const queriesPerGraph = 8;

for (const seed of seedsByEffort(1, 2, 3)) {
  test(`traversals find the paths there are (seed ${seed})`, async () => {
    const prng = new Prng(seed);
    for (let i = 0; i < graphsPerSeed; i++) await checkGraph(randomGraph(prng), prng);
  });
}

async function checkGraph(graph: RandomGraph, prng: Prng): Promise<void> {
  await TestDatabase.with(async (database) => {
    await database.load('towns', graph.towns);
    const byType =
      prng.below(2) === 0 ? [] : [{ fields: ['_from', 'type'] }, { fields: ['_to', 'type'] }];
    await database.load('roads', graph.roads, byType, 'edge');
    await database.load('ferries', graph.ferries, [], 'edge');
    for (let i = 0; i < queriesPerGraph; i++) {
      const { text, expected } = randomTraversal(graph, prng);
      const rows = async (options: Parameters<TestDatabase['query']>[2]): Promise<string[]> =>
        (await database.query(text, {}, options)).map((row) => JSON.stringify(row));
      const found = await rows({});
      expect(found.toSorted(), text).toEqual(expected.toSorted());
      expect(await rows({ asOf: database.store.lastCommit }), text).toEqual(found);
      expect(await rows({ optimizer: { rules: ['-all'] } }), text).toEqual(found);
      expect(await rows({ batchSize: 1 }), text).toEqual(found);
    }
  });
}

interface Condition {
  readonly text: string;
  holds(path: NaivePath, graph: RandomGraph): boolean;
}

const filters: readonly Condition[] = [
  // As everywhere in AQL, ALL of no elements is false.
  {
    text: 'p.edges[*].km ALL < 4',
    holds: ({ edges }) => edges.every(({ km }) => km < 4),
  },
  { text: 'p.edges[*].km NONE == 1', holds: ({ edges }) => edges.every(({ km }) => km !== 1) },
  { text: 'p.edges[0].km > 1', holds: ({ edges }) => edges.length > 0 && edges[0]!.km > 1 },
  // On a path without a second edge, the attribute is null, which differs from 2.
  { text: 'p.edges[1].km != 2', holds: ({ edges }) => edges[1]?.km !== 2 },
  { text: 'e.km >= 2', holds: ({ edges }) => edges.length > 0 && edges.at(-1)!.km >= 2 },
  {
    text: 'v.size < 2',
    holds: ({ vertices }, graph) => (sizeOf(vertices.at(-1)!, graph) ?? -1) < 2,
  },
  {
    text: 'p.vertices[1].size == 1',
    holds: ({ vertices }, graph) => sizeOf(vertices[1] ?? '', graph) === 1,
  },
  {
    text: 'ALL t IN p.vertices SATISFIES t.size != 3',
    holds: ({ vertices }, graph) => vertices.every((vertex) => sizeOf(vertex, graph) !== 3),
  },
];

function sizeOf(vertex: string, graph: RandomGraph): number | undefined {
  return graph.towns.find(({ _key }) => `towns/${_key}` === vertex)?.size;
}

function randomTraversal(
  graph: RandomGraph,
  prng: Prng,
): { readonly text: string; readonly expected: string[] } {
  const directions: readonly Direction[] = ['OUTBOUND', 'INBOUND', 'ANY'];
  const min = prng.below(3);
  const max = min + prng.below(3);
  const start = `towns/${prng.pick(graph.towns)._key}`;
  const direction = prng.pick(directions);
  const own = prng.pick([undefined, ...directions]);
  const uniqueVertices = prng.pick(['none', 'path']);
  const uniqueEdges = uniqueVertices === 'none' && max > 3 ? 'path' : prng.pick(['none', 'path']);
  const order = prng.pick(['dfs', 'bfs', 'weighted']);
  const type = prng.pick([undefined, 'big']);
  const prune = prng.pick([undefined, 2]);
  const chosen = filters.filter(() => prng.below(4) === 0);
  const text = [
    `FOR v, e, p IN ${min}..${max} ${direction} "${start}" roads, ${own ?? ''} ferries`,
    type === undefined ? '' : `TYPE "${type}"`,
    prune === undefined ? '' : `PRUNE e.km == ${prune}`,
    `OPTIONS { order: "${order}", uniqueVertices: "${uniqueVertices}", uniqueEdges: "${uniqueEdges}" }`,
    ...chosen.map((filter) => `FILTER ${filter.text}`),
    'RETURN [v.size, e._key, p.vertices[*]._key, p.edges[*]._key]',
  ].join('\n');
  const isDistinct = (items: readonly unknown[]): boolean => new Set(items).size === items.length;
  const paths = allPaths(
    [
      { edges: graph.roads, direction },
      { edges: graph.ferries, direction: own ?? direction },
    ],
    start,
    max,
    ({ vertices, edges }) =>
      (uniqueVertices === 'none' || isDistinct(vertices)) &&
      (uniqueEdges === 'none' || isDistinct(edges)) &&
      (type === undefined || edges.every((edge) => edge.type === type)),
    ({ edges }) => prune === undefined || edges.at(-1)?.km !== prune,
  );
  const expected = paths
    .filter(({ edges }) => edges.length >= min)
    .filter((path) => chosen.every((filter) => filter.holds(path, graph)))
    .map(({ vertices, edges }) => {
      const key = (vertex: string): string | null =>
        sizeOf(vertex, graph) === undefined ? null : vertex.slice('towns/'.length);
      const last = vertices.at(-1)!;
      return JSON.stringify([
        sizeOf(last, graph) ?? null,
        edges.at(-1)?._key ?? null,
        vertices.map(key),
        edges.map(({ _key }) => _key),
      ]);
    });
  return { text, expected };
}
