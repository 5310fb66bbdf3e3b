import { Prng } from '@themisdb/base';
import { byEffort, seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import {
  allPaths,
  randomGraph,
  type Direction,
  type NaivePath,
} from '../../testing/random-graph.ts';
import { TestDatabase } from '../../testing/test-database.ts';

/** Compares path searches with a reference that enumerates all paths recursively. */
const graphsPerSeed = byEffort(2, 6);
const pairsPerGraph = 3;

interface Found {
  readonly weight: number | null;
  readonly vertices: readonly string[];
  readonly edges: readonly string[];
}

for (const seed of seedsByEffort(1, 2, 3)) {
  test(`searches find the shortest paths (seed ${seed})`, async () => {
    const prng = new Prng(seed);
    for (let i = 0; i < graphsPerSeed; i++) await checkGraph(prng);
  });
}

async function checkGraph(prng: Prng): Promise<void> {
  const graph = randomGraph(prng);
  await TestDatabase.with(async (database) => {
    await database.load('towns', graph.towns);
    const withWeight =
      prng.below(2) === 0 ? [] : [{ fields: ['_from'], storedValues: ['_to', 'km'] }];
    await database.load('roads', graph.roads, withWeight, 'edge');
    for (let i = 0; i < pairsPerGraph; i++) {
      const direction = prng.pick<Direction>(['OUTBOUND', 'INBOUND', 'ANY']);
      const [start, target] = [prng.pick(graph.towns), prng.pick(graph.towns)].map(
        ({ _key }) => `towns/${_key}`,
      ) as [string, string];
      const paths = simplePaths(graph.roads, direction, start, target);
      const ask = async (kind: string, more = ''): Promise<Found[]> => {
        const text = `FOR p IN ${more} ${direction} ${kind} "${start}" TO "${target}" roads
          ${kind === 'K_SHORTEST_PATHS' && more === '' ? 'OPTIONS { weightAttribute: "km" }' : ''}
          RETURN { weight: p.weight, vertices: p.vertices[*]._id, edges: p.edges[*]._key }`;
        const rows = await database.query(text);
        expect(await database.query(text, {}, { asOf: database.store.lastCommit })).toEqual(rows);
        return rows as Found[];
      };
      const edgesOf = (found: readonly Found[]): string[] =>
        found.map(({ edges }) => edges.join()).toSorted();
      const expected = (chosen: readonly NaivePath[]): string[] =>
        chosen.map(({ edges }) => edges.map(({ _key }) => _key).join()).toSorted();

      const lightest = await ask('K_SHORTEST_PATHS');
      expect(edgesOf(lightest)).toEqual(expected(paths));
      const weights = paths.map(weightOf).toSorted((a, b) => a - b);
      expect(lightest.map(({ weight }) => weight)).toEqual(weights);

      const fewest = Math.min(...paths.map(({ edges }) => edges.length));
      const shortest = paths.filter(({ edges }) => edges.length === fewest);
      expect(edgesOf(await ask('ALL_SHORTEST_PATHS'))).toEqual(expected(shortest));

      const some = paths.filter(({ edges }) => edges.length >= 1 && edges.length <= 3);
      expect(edgesOf(await ask('K_PATHS', '1..3'))).toEqual(expected(some));

      const sum = async (options: string): Promise<unknown> => {
        const walk = `FOR v, e IN ${direction} SHORTEST_PATH "${start}" TO "${target}" roads ${options}
          RETURN e.km`;
        return database.query(walk);
      };
      expect(await sum('')).toHaveLength(paths.length === 0 ? 0 : fewest + 1);
      const total = ((await sum('OPTIONS { weightAttribute: "km" }')) as number[]).reduce(
        (a, b) => a + b,
        0,
      );
      expect(total).toBe(weights[0] ?? 0);
    }
  });
}

function weightOf({ edges }: NaivePath): number {
  return edges.reduce((sum, { km }) => sum + km, 0);
}

function simplePaths(
  edges: Parameters<typeof allPaths>[0][number]['edges'],
  direction: Direction,
  start: string,
  target: string,
): NaivePath[] {
  const isSimple = ({ vertices }: NaivePath): boolean => new Set(vertices).size === vertices.length;
  return allPaths([{ edges, direction }], start, 20, isSimple).filter(
    ({ vertices }) => vertices.at(-1) === target,
  );
}
