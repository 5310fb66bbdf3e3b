import type { Shard, ShardSnapshot } from '@themisdb/storage';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { decode } from './codecs.ts';
import type { NodeCalls } from './node-calls.ts';
import { encodeRequest, methods } from './shard-rpc.ts';
import { ShardServer } from './shard-server.ts';

const noCalls = {} as NodeCalls;
const from = (nodeId: number) => ({ peer: { nodeId, clusterId: 'test', role: 'node' } });

/** A fake shard that numbers its snapshots from 1, and reports when each is released. */
function shardsWith(released: number[]): ReadonlyMap<number, Shard> {
  let opened = 0;
  const open = async (): Promise<Partial<ShardSnapshot>> => {
    const index = ++opened;
    const state: Partial<ShardSnapshot> = {
      index,
      timestamp: 1n,
      historyStart: 0n,
      owned: [],
      isLogPrefix: true,
      get: async () => [],
      withSchema: () => state as ShardSnapshot,
      release: () => released.push(index),
    };
    return state;
  };
  return new Map([[1, { open } as unknown as Shard]]);
}

async function open(server: ShardServer, node: number): Promise<number> {
  const request = encodeRequest('open', { readTimestamp: 0n, absent: [] });
  return decode(methods.open[1], await server.call(1, request, from(node))).state;
}

function get(server: ShardServer, state: number): Promise<unknown> {
  return server.call(1, encodeRequest('get', { state, schema: new Map(), keys: [] }), from(2));
}

test('a state that was opened before a restart is gone, and not mistaken for a new one', async () => {
  const env = makeSimEnv(1);
  const state = await open(new ShardServer(shardsWith([]), env, noCalls), 2);
  const restarted = new ShardServer(shardsWith([]), env, noCalls);
  await open(restarted, 2);
  await expect(get(restarted, state)).rejects.toThrow('its node was restarted');
});

test('the states of a node that went away are released, unless it comes back and reads on', async () => {
  const env = makeSimEnv(1);
  const released: number[] = [];
  const server = new ShardServer(shardsWith(released), env, noCalls);
  await env.run(async () => {
    await open(server, 2);
    await open(server, 3);
    const state = await open(server, 2);
    server.peerDown(2);
    await env.timers.sleep(1000);
    await get(server, state);
    await env.timers.sleep(40_000);
  });
  expect(released).toEqual([1]);
});

test('a state whose release was lost expires, even if no other is opened', async () => {
  const env = makeSimEnv(1);
  const released: number[] = [];
  const server = new ShardServer(shardsWith(released), env, noCalls);
  const minutes = (count: number): Promise<void> => env.timers.sleep(count * 60_000);
  await env.run(async () => {
    const used = await open(server, 2);
    await open(server, 2);
    await minutes(9);
    await get(server, used);
    expect(released).toEqual([]);
    await minutes(3);
    expect(released).toEqual([2]);
    await minutes(9);
    expect(released).toEqual([2, 1]);
  });
});
