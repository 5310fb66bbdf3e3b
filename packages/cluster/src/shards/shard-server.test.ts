import type { OpenState, Shard } from '@themisdb/storage';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { decodeOpened, encodeShardRequest } from './shard-codec.ts';
import { ShardServer } from './shard-server.ts';

test('a state that was opened before a restart is gone, and not mistaken for a new one', async () => {
  const env = makeSimEnv(1);
  const held: Partial<OpenState> = { index: 1, timestamp: 1n, catalog: 1, get: async () => [] };
  const shards = new Map([[1, { openNow: async () => held } as Shard]]);
  const open = encodeShardRequest({ type: 'open-now', moment: 0n });
  const { state } = decodeOpened(await new ShardServer(shards, env).call(1, open));
  const restarted = new ShardServer(shards, env);
  await restarted.call(1, open);
  const get = encodeShardRequest({ type: 'get', state, keys: [] });
  await expect(restarted.call(1, get)).rejects.toThrow('its node was restarted');
});
