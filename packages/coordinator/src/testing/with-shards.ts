import { openWal } from '@themisdb/wal';
import type { ShardMap } from '@themisdb/sharding';
import type { OpenMachineOptions } from '@themisdb/storage';
import { longTime, openTestEngine } from '@themisdb/storage/testing';
import { makeSimEnv, type SimEnv } from '@themisdb/testing';
import { openLocalShards, type LocalShards } from './local-shards.ts';

/** Runs a test body in simulated time with a fresh store that spans several shards. */
export async function withShards(
  seed: number,
  count: number,
  body: (test: LocalShards & { readonly env: SimEnv }) => Promise<void>,
  {
    map,
    hasSortedRuns = false,
    ...options
  }: Partial<OpenMachineOptions> & {
    readonly map?: ShardMap;
    readonly hasSortedRuns?: boolean;
  } = {},
): Promise<void> {
  const env = makeSimEnv(seed);
  await env.run(async () => {
    const wal = await openWal(env, { directory: 'wal' });
    const engine = await openTestEngine(env, hasSortedRuns);
    const shards = await openLocalShards({ env, engine, wal, ...options }, count, map);
    await body({ ...shards, env });
    await shards.close();
    await wal.close();
  }, longTime);
}
