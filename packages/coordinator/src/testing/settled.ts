import { expect } from 'vitest';
import { tokensEnd } from '@themisdb/sharding';
import { verify } from '@themisdb/storage';
import { rangeOf, space, spaceOf, tokenOfKey } from '@themisdb/storage/format';
import type { ShardGroup } from '@themisdb/storage/testing';
import type { Coordinator } from '../coordinator.ts';

/**
 * Checks every replica after all activity has ended:
 *
 * - No locks or commit decisions remain.
 * - Indexes, including unique ones, and counts match the records.
 * - Each ring token has exactly one owner, and only that shard stores data for it.
 */
export async function checkSettled(
  groups: readonly ShardGroup[],
  store: Coordinator,
): Promise<void> {
  const nodes = groups[0]!.replicas.map((_, node) =>
    groups.map(({ replicas }) => replicas[node]!.store),
  );
  for (const { prepared } of nodes.flat().map(({ context }) => context)) {
    expect(
      prepared.all.map(({ id }) => id),
      'transactions that hold locks',
    ).toEqual([]);
    expect([...prepared.decisions.keys()], 'decisions that are remembered').toEqual([]);
  }
  for (const stores of nodes) expect((await verify(...stores)).faults).toEqual([]);
  await store.refreshMap();
  const map = store.shardMap;
  expect(map.ranges.reduce((sum, { start, end }) => sum + end - start, 0n)).toBe(tokensEnd);
  for (const { engine, keys } of nodes.flat().map(({ context }) => context))
    for await (const batch of engine.scan(rangeOf(keys.prefix()))) {
      const strays = batch.filter(({ key }) => {
        const token = placingToken(key);
        return token !== undefined && map.shardOf(token) !== keys.shard;
      });
      expect(strays.length, `keys on shard ${keys.shard} whose tokens another one owns`).toBe(0);
    }
}

/**
 * Returns the ring token that determines the shard of a stored key. The expiry entries of idempotency
 * records are ordered by time, and have no token.
 */
export function placingToken(key: Uint8Array): bigint | undefined {
  return spaceOf(key) === space.dedup && key[5] === 3 ? undefined : tokenOfKey(key);
}
