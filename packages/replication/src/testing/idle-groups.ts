import { expect } from 'vitest';
import type { Replica } from '../contract/contract.ts';
import { defaultTiming } from '../contract/timing.ts';
import { makeCollection, put } from './group-use.ts';
import { SimGroup, type SimOptions } from './sim-group.ts';

export const trio: number[] = [1, 2, 3];

export function replicasOn(group: SimGroup, ids: readonly number[]): Replica[] {
  return ids.flatMap((id) => [...group.member(id).node!.replicas.values()]);
}

export function areQuiesced(group: SimGroup, ids: readonly number[]): boolean {
  return replicasOn(group, ids).every((replica) => replica.status().isQuiesced);
}

export function leadersOn(group: SimGroup, ids: readonly number[]): Replica[] {
  return replicasOn(group, ids).filter((replica) => replica.status().role === 'leader');
}

export function terms(group: SimGroup, ids: readonly number[] = trio): number[] {
  return replicasOn(group, ids).map((replica) => replica.status().term);
}

/** Runs `body` when node 1 leads all shards and every replica has quiesced. Shard 1 holds `k`. */
export async function whenIdle(
  seed: number,
  body: (group: SimGroup) => Promise<void>,
  { count = 3, nodes = trio, ...options }: SimOptions & { count?: number; nodes?: number[] } = {},
): Promise<void> {
  const shards = Array.from({ length: count }, (_, n) => n + 1);
  const group = new SimGroup(seed, { shards, ...options });
  await group.run(async () => {
    await group.start(nodes);
    await Promise.all(
      shards.map(async (shard) => {
        await (await group.leader(nodes, shard)).transferLeadership(1);
        await group.leader([1], shard);
      }),
    );
    await makeCollection(group.replica(1));
    await put(group.replica(1), 'k', 1);
    await group.sleep(2 * defaultTiming.electionMs);
    expect(areQuiesced(group, nodes)).toBe(true);
    await body(group);
  });
}
