import { openMetadata } from '@themisdb/metadata/servers';
import { startTestEtcd, startTestPostgres } from '@themisdb/metadata/testing';
import { expect, onTestFinished, test } from 'vitest';
import { makeConfig } from '../../config/config.ts';
import { Operator } from '../../testing/operator.ts';

test.for([
  ['etcd', startTestEtcd],
  ['PostgreSQL', startTestPostgres],
] as const)(
  'data is served whatever happens to %s, and the cluster is not changed without it',
  async ([name, start], { skip }) => {
    const server = (await start()) ?? skip('needs etcd or PostgreSQL');
    onTestFinished(() => server.close());
    const flags = { 'cluster-metadata': server.url };
    const operator = await Operator.start(flags);
    const { cluster } = operator;
    onTestFinished(() => cluster.stop());
    const untilUsable = () => operator.until('rebalance', ({ metadata }) => metadata.is_usable);
    await untilUsable();
    const second = await operator.addNode();
    await operator.order('/api/v1/reshard/split', { from: 'shard-001', bytes_per_second: 1000 });

    await server.stop();
    expect((await operator.until('rebalance', ({ state }) => state === 'stuck')).problem).toContain(
      name,
    );
    await operator.expectRefusal('shards', {}, /^METADATA_UNAVAILABLE/);
    await operator.expectRefusal('members', { type: 'remove', id: 2 }, /^METADATA_UNAVAILABLE/);
    await cluster.stopNode(second);
    await cluster.startNode(second);
    await operator.expectAllItems(second);
    expect((await second.send('PUT', '/entity/items/new', { json: {} })).status).toBe(201);

    await server.restart();
    await untilUsable();
    await operator.order('rebalance/throttle', { bytes_per_second: 1e8 });
    await operator.untilBalanced();

    const intruder = openMetadata(server.url, { timeoutMs: 60_000 });
    const key = `/themis/${makeConfig().cluster.id}/state`;
    for (let written; written === undefined;) {
      const { value, revision } = (await intruder.get(key))!;
      written = await intruder.put(key, value.replace('"leaving":[]', '"leaving":[2]'), revision);
    }
    await intruder.close();
    await operator.expectRefusal('shards', {}, /^METADATA_MISMATCH.*not written by the manager/);

    await server.wipe();
    await operator.until('rebalance', ({ problem }) => problem?.includes('is gone'));
    await operator.expectRefusal('shards', {}, /^METADATA_MISMATCH.*restore-metadata/);
    await operator.order('metadata/restore');
    expect(await operator.order('shards')).toEqual({ shard_id: 'shard-003' });

    const other = await Operator.start(flags);
    onTestFinished(() => other.cluster.stop());
    await other.expectRefusal('shards', {}, /^METADATA_MISMATCH.*another cluster/);
    await other.expectAllItems();
  },
);
