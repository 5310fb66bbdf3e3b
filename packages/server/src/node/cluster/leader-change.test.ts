import { beforeEach, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { SimulatedCluster, type SimulatedNode } from '../../testing/simulated-cluster.ts';

let cluster: SimulatedCluster;
let leader: SimulatedNode;
let follower: SimulatedNode;

beforeEach(async () => {
  cluster = await SimulatedCluster.start(3);
  leader = await cluster.leader();
  [follower] = (await cluster.followers()) as [SimulatedNode];
  await leader.send('POST', '/collections', { json: { name: 'c' } });
});

test('an idempotency key survives a leader change', async () => {
  const headers = { 'idempotency-key': 'k1' };
  const first = await follower.send('PUT', '/entity/c%2Fa', { json: { v: 1 }, headers });
  expect(first.status, first.text).toBe(201);
  const moved = await follower.send('POST', '/api/admin/transfer', { json: {} });
  expect(moved.json.leader, moved.text).not.toBe(leader.id);
  for (const node of cluster.nodes) {
    const again = await node.send('PUT', '/entity/c%2Fa', { json: { v: 1 }, headers });
    expect(again.text).toBe(first.text);
    expect(again.headers).toMatchObject({
      'idempotency-replayed': 'true',
      'x-themis-commit-token': first.headers['x-themis-commit-token'],
    });
  }
  const other = await follower.send('PUT', '/entity/c%2Fa', { json: { v: 2 }, headers });
  expect(other.code).toBe('IDEMPOTENCY_MISMATCH');
});

test('a transaction survives a transfer of leadership, and a cursor is lost when its node stops', async () => {
  const begun = await follower.send('POST', '/transaction/begin');
  const headers = { 'x-themis-transaction': String(begun.json.id) };
  await follower.send('PUT', '/entity/c%2Ft', { json: {}, headers });
  await follower.aql('FOR i IN 1..10 INSERT { i } INTO c');
  const page = await leader.aql('FOR d IN c RETURN d.i', {}, { batchSize: 2 });
  await leader.send('POST', '/api/admin/transfer');
  const commit = await follower.send('POST', '/transaction/commit', { headers });
  expect(commit.status, commit.text).toBe(200);
  const state = await leader.send('GET', `/transaction/${begun.json.id}`);
  expect(state.json).toMatchObject({ state: 'committed' });
  expect((await leader.send('GET', '/entity/c%2Ft')).status).toBe(200);

  const cursor = `/cursor/${page.json.cursor}`;
  expect((await follower.send('GET', cursor)).status).toBe(200);
  await cluster.stopNode(leader);
  expect(await follower.send('GET', cursor)).toMatchObject({ status: 410, code: 'CURSOR_LOST' });
});

test('writes wait for the next leader; without a majority they and strong reads end with NO_LEADER', async () => {
  await follower.send('PUT', '/entity/c%2Fa', { json: { v: 1 } });
  await cluster.stopNode(leader);
  const put = await follower.send('PUT', '/entity/c%2Fb', { json: { v: 1 } });
  expect(put.status, put.text).toBe(201);
  expect((await follower.send('GET', '/readyz')).status).toBe(200);

  const last = cluster.nodes.find((node) => node !== follower && node !== leader)!;
  await cluster.stopNode(last);
  const headers = { 'x-request-timeout': '300' };
  const alone = await follower.send('PUT', '/entity/c%2Fc', { json: {}, headers });
  expect(alone.status, alone.text).toBe(503);
  expect(['NO_LEADER', 'UNKNOWN_OUTCOME', 'NOT_LEADER', 'REQUEST_TIMEOUT']).toContain(alone.code);
  const read = await follower.send('GET', '/entity/c%2Fa', { headers });
  expect([read.status, read.code]).toEqual([503, 'NO_LEADER']);
  const old = { 'x-themis-consistency': 'eventual' };
  expect((await follower.send('GET', '/entity/c%2Fa', { headers: old })).json.v).toBe(1);
  while ((await follower.send('GET', '/readyz')).json.status !== 'no-leader')
    await cluster.sleep(20);
});

test('a planned stop transfers leadership first, so writers on other nodes see no errors', async () => {
  let isOver = false;
  const failed: string[] = [];
  let written = 0;
  const writer = (async () => {
    while (!isOver) {
      const response = await follower.send('PUT', `/entity/c%2Fw${written}`, { json: {} });
      if (response.status === 201) written++;
      else failed.push(response.text);
    }
  })();
  while (written < 5) await cluster.sleep(5);
  await cluster.stopNode(leader);
  const before = written;
  while (written < before + 5) await cluster.sleep(5);
  isOver = true;
  await writer;
  expect(failed).toEqual([]);
});

test('a commit that finds no quorum ends as unknown within the time of its request', async () => {
  cluster.cutOff(leader);
  const headers = { 'x-request-timeout': '200' };
  const late = { status: 503, code: 'UNKNOWN_OUTCOME' };
  const query = { query: 'INSERT {} INTO c' };
  const responses = await Promise.all([
    leader.send('PUT', '/entity/c%2Fa', { json: {}, headers }),
    leader.send('POST', '/query/aql', { json: query, headers }),
  ]);
  for (const response of responses) {
    expect(response).toMatchObject(late);
    expect(response.text).toContain('did not finish within the time limit of the request');
  }
});

test(
  'a leader that may have been deposed reveals no state, in reads or in writes',
  longTest,
  async () => {
    await follower.send('PUT', '/entity/c%2Fa', { json: {} });
    // The row and the program of this lookup are cached from here on.
    const lookup = { query: "SELECT _key FROM c WHERE _key = 'a'" };
    for (let i = 0; i < 3; i++)
      expect((await leader.send('POST', '/query/sql', { json: lookup })).status).toBe(200);
    cluster.cutOff(leader);
    const headers = { 'x-request-timeout': '200' };
    const requests = [
      ['GET', '/entity/c%2Fa', undefined],
      ['POST', '/query/sql', lookup],
      ['DELETE', '/entity/c%2Fmissing', undefined],
      ['PUT', '/entity/c%2Fa', {}],
      ['POST', '/query/aql', { query: 'FOR d IN c FILTER d.x == 1 REMOVE d IN c' }],
      ['POST', '/transaction/begin', { read_only: true }],
      ['POST', '/collections', { name: 'c' }],
    ] as const;
    const responses = await Promise.all(
      requests.map(([method, path, json]) =>
        leader.send(method, path, {
          // A query first waits half a second for its replica, and would run out of time.
          headers: {
            ...(json !== lookup && headers),
            ...(method === 'PUT' && { 'if-none-match': '*' }),
          },
          ...(json === undefined ? {} : { json }),
        }),
      ),
    );
    expect(responses.map(({ status }) => status)).toEqual(requests.map(() => 503));
  },
);
