import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ThemisClient } from './index.ts';

let server: RunningServer;
let client: ThemisClient;

beforeAll(async () => {
  server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
  client = new ThemisClient({ url: server.url });
});

afterAll(async () => {
  await client.close();
  await server.stop({ graceMs: 1_000 });
});

test('a graph is made, walked and searched for paths', async () => {
  const towns = ['bonn', 'ulm'];
  const graph = await client.createGraph({
    name: 'trains',
    edgeDefinitions: [{ collection: 'lines', from: ['towns'], to: ['towns'] }],
  });
  expect(await client.graphs()).toEqual([graph]);
  const urns = new Map<string, string>();
  for (const town of towns) {
    const { _urn } = await client.collection('towns').put(town, { town });
    urns.set(town, _urn);
  }
  const line = { _from: 'towns/bonn', _to: 'towns/ulm', km: 400, type: 'fast' };
  const { _urn: edge } = await client.collection('lines').insert(line);
  const [bonn, ulm] = towns.map((town) => urns.get(town)!) as [string, string];

  expect(await client.graphTraverse(bonn)).toEqual([ulm]);
  expect(await client.graphTraverse(bonn, 1, 'slow')).toEqual([]);
  const response = await client.graphTraverse({ start: 'towns/ulm', direction: 'any' });
  expect(response).toMatchObject({ nodes: [bonn], has_more: false });
  const ends = { start: bonn, target: ulm, graph: 'trains', weight: 'km' };
  expect(await client.shortestPath(ends)).toEqual([
    { nodes: [bonn, ulm], edges: [edge], weight: 400 },
  ]);

  await client.dropGraph('trains');
  expect(await client.graphs()).toEqual([]);
});
