import { expect, test } from 'vitest';
import { byEdges, graphOf, neighboursOf } from './graph-of.ts';

const airport = (key: string): object => ({ _id: `airports/${key}`, _key: key, iata: key });
const route = (from: string, to: string, flights: number): object => ({
  _id: `routes/${from}-${to}`,
  _from: `airports/${from}`,
  _to: `airports/${to}`,
  flights,
});

test('edges are found as rows, beside vertices and in paths, each once', () => {
  const rows = [
    route('ASE', 'DEN', 3992),
    { v: airport('DEN'), e: route('ASE', 'DEN', 3992) },
    { vertices: [airport('ASE'), airport('SLC')], edges: [route('ASE', 'SLC', 459)] },
  ];
  const graph = graphOf(rows);
  expect(graph.edges.map(({ from, to, weight }) => [from, to, weight])).toEqual([
    ['airports/ASE', 'airports/DEN', 3992],
    ['airports/ASE', 'airports/SLC', 459],
  ]);
  expect([...graph.vertices.values()].map(({ label }) => label)).toEqual(['ASE', 'DEN', 'SLC']);
  expect(neighboursOf(graph, 'airports/ASE').map(({ id }) => id)).toEqual([
    'airports/DEN',
    'airports/SLC',
  ]);
  expect(byEdges(graph)[0]).toMatchObject({ label: 'ASE', count: 2 });
});

test('a result without edges is an empty graph', () => {
  expect(graphOf([airport('ASE'), 1, null, [2]]).edges).toEqual([]);
});
