import { expect } from 'vitest';
import { tokensEnd } from '@themisdb/sharding';
import { verify } from '@themisdb/storage';
import { rangeOf, space, spaceOf, tokenOfKey } from '@themisdb/storage/internal';
import type { ShardGroup } from '@themisdb/storage/testing';
import type { Coordinator } from '../coordinator.ts';

/**
 * Checks every replica once all is calm: it holds no lock and no decision, its indexes, claims and counts fit its
 * records, each token has one owner, and nothing stands where its token is not owned.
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

/** The token that says on which shard any stored key belongs. Expiries of answers are ordered by time, and have none. */
export function placingToken(key: Uint8Array): bigint | undefined {
  return spaceOf(key) === space.dedup && key[5] === 3 ? undefined : tokenOfKey(key);
}
