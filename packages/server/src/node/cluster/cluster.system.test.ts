import { request } from 'node:http';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { Leadership } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { until } from '@themisdb/testing/until';
import { TestCluster, type TestNode } from '../../testing/test-cluster.ts';

let cluster: TestCluster;
let follower: TestNode;

beforeEach(async () => {
  cluster = await TestCluster.start();
  await cluster.atLeader((leader) => leader.send('POST', '/collections', { json: { name: 'c' } }));
  [follower] = (await cluster.followers()) as [TestNode];
});
afterEach(() => cluster.stop());

test('a planned stop transfers leadership before in-flight requests finish', async () => {
  const victim = await cluster.leader();
  const survivor = cluster.nodes.find((node) => node !== victim)!;
  // An import whose body never ends.
  const endless = request(`${victim.url}/collections/c/import`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson' },
  });
  let isOver = false;
  endless.on('error', () => undefined).on('close', () => (isOver = true));
  endless.write('{}\n');
  const inFlight = 'themis_http_requests_in_flight 2\n';
  await until(
    () => victim.send('GET', '/metrics'),
    ({ text }) => text.includes(inFlight),
  );

  const stopping = victim.running!.stop({ graceMs: 600_000 });
  victim.running = undefined;
  await until(
    () => cluster.leader(),
    (leader) => leader !== victim,
  );
  const put = await survivor.send('PUT', '/entity/c%2Fa', { json: {} });
  expect([put.status, isOver]).toEqual([201, false]);
  endless.destroy();
  await stopping;
});

test('a node that was lost is replaced by a new one', async () => {
  const lost = (await cluster.followers()).find((node) => node !== follower)!;
  const kept = cluster.nodes.filter((node) => node !== lost);
  await cluster.stopNode(lost);
  await follower.aql('FOR i IN 1..500 INSERT { _key: TO_STRING(i), i } INTO c');
  const fresh = await cluster.startNewNode();
  expect((await fresh.send('GET', '/readyz')).json).toEqual({ status: 'no-leader' });
  const change = { type: 'replace', id: lost.id, by: fresh.id };
  const unknown = await follower.send('POST', '/api/admin/members', { json: change });
  expect(unknown.code).toBe('MEMBER_CHANGE_REFUSED');
  await cluster.reloadPeers([...kept, fresh]);
  const replaced = await follower.send('POST', '/api/admin/members', { json: change });
  expect(replaced.status, replaced.text).toBe(200);
  const ids = (replaced.json.members as { id: number }[]).map(({ id }) => id);
  expect(ids).toEqual([...kept, fresh].map(({ id }) => id));
  await cluster.untilReady(fresh);
  expect((await fresh.aql('RETURN LENGTH(c)')).json.results).toEqual([500]);
  const put = await fresh.send('PUT', '/entity/c%2Fnew', { json: {} });
  expect(put.status, put.text).toBe(201);
});

describe('a forwarded request', () => {
  const endless = 'FOR i IN 1..1000000000 FILTER i < 0 INSERT { i } INTO c';

  test('ends when its client leaves', async () => {
    const body = JSON.stringify({ query: endless });
    const leaving = new AbortController();
    const asked = fetch(`${follower.url}/query/aql`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
      signal: leaving.signal,
    });
    await until(running, (queries) => queries.length > 0);
    leaving.abort();
    await expect(asked).rejects.toThrow(/abort/);
    await until(running, (queries) => queries.length === 0);
  });

  test('ends when it times out', async () => {
    const response = await follower.send('POST', '/query/aql', {
      json: { query: endless },
      headers: { 'x-request-timeout': '150' },
    });
    // The outcome is unknown if the leader is too busy to report the end of the query in time.
    expect(['REQUEST_TIMEOUT', 'UNKNOWN_OUTCOME']).toContain(response.code);
    await until(running, (queries) => queries.length === 0);
  });

  async function running(): Promise<unknown[]> {
    const { json } = await cluster.atLeader((leader) => leader.send('GET', '/queries'));
    return json.queries as unknown[];
  }
});

test('DDL that has committed is not run again if its node then loses the leadership', async () => {
  const deposed = themisError('NOT_LEADER', { message: 'deposed', details: { leader: null } });
  const confirm = vi.spyOn(Leadership.prototype, 'confirm').mockRejectedValueOnce(deposed);
  const json = { query: 'create table once (id int primary key)' };
  const created = await follower.send('POST', '/query/sql', { json });
  confirm.mockRestore();
  expect(created.json, created.text).toMatchObject({ command_tag: 'CREATE TABLE' });
});
