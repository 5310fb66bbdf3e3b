import type { ShardSnapshot, Shard } from '@themisdb/storage';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { decodeOpened, encodeShardRequest } from './shard-codec.ts';
import { ShardServer } from './shard-server.ts';

const open = encodeShardRequest({ type: 'open-now', readTimestamp: 0n });
const from = (nodeId: number) => ({ peer: { nodeId, clusterId: 'test', role: 'node' } });

test('a state that was opened before a restart is gone, and not mistaken for a new one', async () => {
  const env = makeSimEnv(1);
  const held: Partial<ShardSnapshot> = { index: 1, timestamp: 1n, catalog: 1, get: async () => [] };
  const shards = new Map([[1, { openNow: async () => held } as Shard]]);
  const { state } = decodeOpened(await new ShardServer(shards, env).call(1, open, from(2)));
  const restarted = new ShardServer(shards, env);
  await restarted.call(1, open, from(2));
  const get = encodeShardRequest({ type: 'get', state, keys: [] });
  await expect(restarted.call(1, get, from(2))).rejects.toThrow('its node was restarted');
});

test('the states of a node that went away are released, unless it comes back and reads on', async () => {
  const env = makeSimEnv(1);
  const released: number[] = [];
  let opened = 0;
  const openNow = async (): Promise<Partial<ShardSnapshot>> => {
    const index = ++opened;
    return {
      index,
      timestamp: 1n,
      catalog: 1,
      get: async () => [],
      release: () => released.push(index),
    };
  };
  const server = new ShardServer(new Map([[1, { openNow } as Shard]]), env);
  await env.run(async () => {
    await server.call(1, open, from(2));
    await server.call(1, open, from(3));
    const { state } = decodeOpened(await server.call(1, open, from(2)));
    server.peerDown(2);
    await env.timers.sleep(1000);
    await server.call(1, encodeShardRequest({ type: 'get', state, keys: [] }), from(2));
    await env.timers.sleep(40_000);
  });
  expect(released).toEqual([1]);
});
