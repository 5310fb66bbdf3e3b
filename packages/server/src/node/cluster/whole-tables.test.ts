import { examineReports, type Finding } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { Operator } from '../../testing/operator.ts';
import type { SimulatedNode } from '../../testing/simulated-cluster.ts';

const settings = { 'cluster.wholeBytesMax': 2 ** 30, 'cluster.autoReshard': 'off' };

async function sql(node: SimulatedNode, query: string, headers = {}): Promise<unknown> {
  const { status, text, json } = await node.send('POST', '/query/sql', {
    json: { query },
    headers,
  });
  expect(status, text).toBe(200);
  return json.rows;
}

async function start(given: object = {}): ReturnType<typeof Operator.simulate> {
  const operator = await Operator.simulate({ ...settings, ...given });
  await sql(
    operator.node,
    `CREATE TABLE orders (tenant int, id serial, PRIMARY KEY (tenant, id));
     INSERT INTO orders SELECT generate_series(1, 20)`,
  );
  return operator;
}

test('the doctor proposes a shard key while one leader takes many writes', async () => {
  const operator = await start({ 'cluster.hotRequestsPerSecond': 10 });
  const { node, cluster } = operator;
  const nodes = [node, await operator.addNode(), await operator.addNode()];
  const read = async <Body>(path: string): Promise<Body> => (await node.send('GET', path)).json;
  const findingsAfter = async (statement: string): Promise<Finding[]> => {
    for (let n = 0; n < 60; n++) {
      await sql(nodes[n % 3]!, statement);
      await cluster.sleep(40);
    }
    const findings = await examineReports(await read('/api/admin/cluster'), read);
    return findings.filter(({ check }) => check === 'OneLeaderWrites');
  };
  const insert = 'INSERT INTO orders VALUES (7)';
  const [finding, ...others] = await findingsAfter(insert);
  expect([finding!.title, others]).toEqual([
    'One leader takes all writes to orders in default',
    [],
  ]);
  expect(await findingsAfter('SELECT count(*) FROM orders WHERE tenant = 7')).toEqual([]);
  for (const statement of finding!.statements!) await sql(nodes[1]!, statement);
  expect(await findingsAfter(insert)).toEqual([]);
});

test('a transaction of the API on whole tables involves no other shard', async () => {
  const operator = await start({ 'cluster.shards': 2 });
  const { node, cluster } = operator;
  await node.send('DELETE', '/collections/items');
  await operator.addNode();
  await operator.untilBalanced();
  await sql(node, 'UPDATE orders SET id = -id');
  const callsOfSecond = async (): Promise<string[]> => {
    const all = await Promise.all(cluster.nodes.map((each) => each.send('GET', '/metrics')));
    return all.map(({ text }) => /^themis_shard_calls_total\{shard="\D*0*2"\}.*/m.exec(text)![0]);
  };
  for (const json of [{ read_only: true }, { isolation: 'snapshot' }, {}]) {
    const before = await callsOfSecond();
    const begun = await node.send('POST', '/transaction/begin', { json });
    const headers = { 'x-themis-transaction': begun.json.id };
    expect(await sql(node, 'SELECT count(*)::int FROM orders', headers)).toEqual([[20]]);
    if (!('read_only' in json)) await sql(node, 'UPDATE orders SET id = -id', headers);
    expect((await node.send('POST', '/transaction/commit', { headers })).status).toBe(200);
    expect.soft(await callsOfSecond(), JSON.stringify(json)).toEqual(before);
  }
});

test('whole tables leave shard 1 when a node lacks the shard role', async () => {
  const operator = await start({ 'cluster.shards': 2 });
  await operator.addNode();
  const managing = await operator.addNode({ roles: 'manager' });
  await operator.order('rebalance');
  await operator.untilBalanced();
  await operator.untilHeldBy(2, [1, 2]);
  await sql(managing, 'CREATE TABLE later AS TABLE orders');
  const { shards } = await operator.until('cluster', () => true);
  expect(shards[0].ranges).toEqual([]);
  for (const table of ['orders', 'later']) {
    const { json } = await operator.node.send('GET', `/collections/${table}`);
    expect(json.placement).toEqual({ type: 'whole', shard: 'shard-002' });
  }
  expect(await sql(managing, 'SELECT count(*)::int FROM orders NATURAL JOIN later')).toEqual([
    [20],
  ]);
});

test('the manager adds a shard for them if there is none, and has the files purged', async () => {
  const operator = await start({ 'cluster.autoReshard': 'growth' });
  await operator.addNode();
  const managing = await operator.addNode({ roles: 'manager' });
  await operator.until('rebalance', ({ warning }) => /not yet purged/.test(warning));
  await operator.until('rebalance', ({ warning }) => warning === undefined);
  await operator.untilHeldBy(2, [1, 2]);
  const { json } = await operator.node.send('GET', '/collections/orders');
  expect(json.placement).toEqual({ type: 'whole', shard: 'shard-002' });
  expect(await sql(managing, 'SELECT count(*)::int FROM orders')).toEqual([[20]]);
});

test('a policy for a shard key value does not take along the namespace of that name', async () => {
  const operator = await start({ 'cluster.shards': 2 });
  await operator.order('nodes', { ...operator.placeOf(operator.node), region: 'eu' });
  await operator.order('/api/v1/reshard/gather', { namespace: 'default' });
  await operator.untilBalanced();
  await operator.expectRefusal(
    'placement',
    { shard_key: 'default', home: 'eu' },
    /the whole tables of the namespace default lie in the range of this value/,
  );
  await operator.order('placement', { shard_key: 'other', home: 'eu' });
});
