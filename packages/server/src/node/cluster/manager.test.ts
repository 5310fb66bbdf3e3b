import { expect, test } from 'vitest';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { Operator } from '../../testing/operator.ts';

const slowly = { bytes_per_second: 1 };

test('a job is paused, outlives its manager, and is undone', longTest, async () => {
  const operator = await Operator.simulate();
  await operator.addNode();
  await operator.addNode();
  await operator.order('/api/v1/reshard/split', { from: 'shard-001', ...slowly });
  await operator.until('jobs/1', ({ progress }) => progress.bytes > 0 && progress.remaining_ms > 0);
  await operator.expectRefusal('rebalance', {}, /MOVE_REFUSED: job 1 is still moving/);
  await operator.order('rebalance/pause');
  const manager = await operator.cluster.leader();
  await operator.cluster.stopNode(manager);
  await operator.until('rebalance', ({ state }) => state === 'paused');
  await operator.order('rebalance/throttle', { bytes_per_second: 1e8 });
  await operator.order('rebalance/resume');
  await operator.until('jobs/1', ({ state }) => state === 'done');
  await operator.expectAllItems();

  expect((await operator.untilBalanced()).unreachable).toContain(manager.id);

  const back = { from: 'shard-002', to: 'shard-001' };
  await operator.expectRefusal('/api/v1/reshard/merge', back, /holds shard-001, does not respond/);
  await operator.order('rebalance/undo');
  await operator.until('cluster', ({ shards }) => shards[1].ranges.length === 0);
  await operator.expectAllItems();
});

test(
  'a query that changes a whole collection ends while ranges move, also on another node than the manager',
  longTest,
  async () => {
    const operator = await Operator.simulate({ 'cluster.shards': 2 });
    await operator.addNode();
    await operator.node.aql(
      `FOR n IN 1..${byEffort(300, 3000)} INSERT {pad: REPEAT("x", 2000)} INTO items`,
    );
    const manager = await operator.cluster.leader();
    const other = operator.cluster.nodes.find((node) => node !== manager)!;
    await operator.order('/api/v1/reshard/merge', {
      from: 'shard-001',
      to: 'shard-002',
      bytes_per_second: 40_000,
    });
    await operator.until('jobs/1', ({ progress }) => progress.bytes > 0);
    const { status, text } = await other.aql('FOR i IN items UPDATE i WITH {seen: true} IN items');
    expect(status, text).toBe(200);
    await operator.order('rebalance/throttle', { bytes_per_second: 1e8 });
    await operator.untilBalanced();
    await operator.expectAllItems();
  },
);

test(
  'replicas move to other datacenters, away from a dead node, and back to it',
  longTest,
  async () => {
    const operator = await Operator.simulate({
      'cluster.shards': 2,
      'cluster.replaceAfterMs': 4000,
    });
    const { cluster } = operator;
    await operator.order('nodes', { ...operator.placeOf(operator.node), datacenter: 'a' });
    await operator.addNode({}, { datacenter: 'b' });
    await operator.addNode({}, { datacenter: 'b' });
    const far = await operator.addNode({}, { datacenter: 'c' });
    await operator.untilHeldBy(2, [1, 2, 4]);
    await cluster.stopNode(far);
    await operator.untilHeldBy(2, [1, 2, 3]);
    await operator.untilHeldBy(1, [1, 2, 3]);
    await cluster.startNode(far);
    await operator.untilHeldBy(2, [1, 2, 4]);
    await operator.expectAllItems(far);
  },
);

test(
  'a removed node says so instead of letting clients wait, until it is added again',
  longTest,
  async () => {
    const operator = await Operator.simulate();
    const second = await operator.addNode();
    await operator.order('members', { type: 'remove', id: second.id });
    // The node learns of its removal shortly afterwards.
    while (!(await second.aql('RETURN 1')).text.includes('node 2 was removed'))
      await operator.cluster.sleep(50);
    await operator.order('members', { type: 'add', id: second.id });
    await operator.expectAllItems(second);
  },
);

test.each([false, true])(
  'a hot shard is split on suggestion, or automatically: %s',
  longTest,
  async (isOn) => {
    const flags = {
      'cluster.hotRequestsPerSecond': 5,
      'cluster.autoReshard': isOn ? 'all' : 'growth',
    };
    const operator = await Operator.simulate({ 'cluster.shards': 2, ...flags });
    const { node } = operator;
    const { shard_id } = (await node.send('GET', '/v1/shard-for-key?key=items/7')).json;
    let isOver = false;
    const reading = (async () => {
      for (; !isOver; await operator.cluster.sleep(20))
        await Promise.all([1, 2, 3, 4].map(() => node.send('GET', '/entity/items/7')));
    })();
    const seen = isOn
      ? await operator.until('jobs/1', ({ state }) => state === 'done')
      : await operator.until('rebalance', ({ suggestions }) => suggestions[0]?.from === shard_id);
    isOver = true;
    await reading;
    if (isOn)
      expect(seen).toMatchObject({
        type: 'split',
        is_automatic: true,
        ranges: [{ to: 'shard-003' }],
      });
    else expect(seen.job).toBeUndefined();
  },
);

test('two cold shards are merged automatically', longTest, async () => {
  const flags = { 'cluster.hotRequestsPerSecond': 5, 'cluster.autoReshard': 'all' };
  const operator = await Operator.simulate({ 'cluster.shards': 6, ...flags });
  const { node } = operator;
  const cold = ['shard-005', 'shard-006'];
  const keys = new Map<string, string>();
  for (let n = 1; keys.size < 4; n++) {
    const { shard_id } = (await node.send('GET', `/v1/shard-for-key?key=items/${n}`)).json;
    if (!cold.includes(shard_id)) keys.set(shard_id, `items/${n}`);
  }
  let isOver = false;
  const reading = (async () => {
    for (; !isOver; await operator.cluster.sleep(20))
      await Promise.all([...keys.values()].map((key) => node.send('GET', `/entity/${key}`)));
  })();
  const job = await operator.until('jobs/1', ({ state }) => state === 'done');
  isOver = true;
  await reading;
  expect(job).toMatchObject({ type: 'merge', is_automatic: true });
  expect(new Set([job.ranges[0].from, job.ranges[0].to])).toEqual(new Set(cold));
  await operator.expectAllItems();
});

test('harmful operations are rejected and change nothing', async () => {
  const operator = await Operator.simulate({ 'cluster.shards': 2 });
  const { cluster } = operator;
  await operator.expectRefusal('members', { type: 'remove', id: 1 }, /last replica/);
  await operator.expectRefusal(
    'members',
    { type: 'add', id: 9 },
    /node 9 is not known.*--endpoint/,
  );
  await operator.expectRefusal('shards', { shard_id: 'shard-007' }, /next one is shard-003/);
  await operator.expectRefusal('rebalance/undo', undefined, /none to undo/);
  const unlisted = await cluster.startUnlisted({ 'cluster.join': false });
  await operator.expectRefusal('nodes', operator.placeOf(unlisted), /a database of its own/);
  await operator.expectRefusal(
    'nodes',
    { ...operator.placeOf(unlisted), id: 1 },
    /another cluster.node/,
  );
  expect((await operator.until('cluster', () => true)).nodes).toHaveLength(1);

  const full = await cluster.startUnlisted();
  full.server.freeBytes = 0;
  await operator.order('nodes', operator.placeOf(full));
  await operator.order('members', { type: 'add', id: full.id });
  await operator.untilHeldBy(2, [1]);
  await operator.expectRefusal(
    'rebalance',
    { from: 'shard-002', to: 'shard-001' },
    /node 3.*free disk space/,
  );
  await operator.expectRefusal('members', { type: 'remove', id: 1 }, /are full or unreachable/);
  expect(await operator.untilBalanced()).toMatchObject({ leaving: [], ranges: [] });
  expect((await operator.node.send('GET', '/api/v1/reshard/jobs/1')).code).toBe('JOB_NOT_FOUND');
  expect(await operator.order('rebalance/pause')).toMatchObject({ state: 'paused' });
});
