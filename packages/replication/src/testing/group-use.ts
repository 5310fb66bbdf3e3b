import { expect } from 'vitest';
import { objectFrom, toHex, type ValueObject } from '@themisdb/base';
import { verify, type ShardStore } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { withCoordinator } from '@themisdb/storage/testing';
import { uuidOfKey } from '@themisdb/sharding';
import type { Replica } from '../contract/contract.ts';
import { type SimOptions, SimGroup } from './sim-group.ts';

export const strong = { type: 'strong' } as const;
export const soon = { timeoutMs: 10_000 };

function doc(attributes: Record<string, unknown>): ValueObject {
  return objectFrom(attributes as never);
}

function collectionOf(store: ShardStore): CollectionInfo {
  return store.catalog().find('default', 'c')!;
}

export function createCollection(store: ShardStore): Promise<CollectionInfo> {
  return withCoordinator(store, (all) => all.createCollection('default', { name: 'c' }));
}

export async function makeCollection({ store }: Replica): Promise<CollectionInfo> {
  const c = await createCollection(store);
  await withCoordinator(store, (all) => all.createIndex(c, { type: 'persistent', fields: ['n'] }));
  return c;
}

export function put({ store }: Replica, key: string, n: number): Promise<bigint> {
  return withCoordinator(store, async (all) => {
    const t = all.begin();
    const c = collectionOf(store);
    try {
      const uuid = uuidOfKey(c, key);
      const existing = await t.reader(c).get(uuid);
      if (existing === undefined) await t.writer(c).insert(doc({ _key: key, n }));
      else await t.writer(c).update(uuid, doc({ n }));
      return await t.commit();
    } finally {
      t.rollback();
    }
  });
}

/** Reads the state of a replica. Except on shard 1, it must be the leader, because a routed read addresses shard 1. */
export function get({ store }: Replica, key: string): Promise<unknown> {
  return withCoordinator(store, async (all) => {
    const t = all.begin({ readOnly: true });
    try {
      const c = collectionOf(store);
      return (await t.reader(c).get(uuidOfKey(c, key)))?.document()['n'];
    } finally {
      t.rollback();
    }
  });
}

/** Runs `body` with three replicas that hold a collection with one index and one document. */
export async function withTrio(
  seed: number,
  body: (group: SimGroup, leader: Replica) => Promise<void>,
  options: SimOptions = {},
): Promise<void> {
  const group = new SimGroup(seed, options);
  await group.run(async () => {
    await group.start([1, 2, 3]);
    const leader = await group.leader();
    await makeCollection(leader);
    await put(leader, 'k', 1);
    await body(group, leader);
  });
}

/**
 * Waits until all replicas have applied the same index, then checks that their states are equal and
 * consistent.
 */
export async function expectEqual(
  group: SimGroup,
  ids: readonly number[],
  shard = 1,
): Promise<void> {
  const leader = await group.leader(ids, shard);
  await group.until(() => {
    const { appliedIndex } = leader.status();
    return ids.every((id) => group.replica(id, shard).status().appliedIndex === appliedIndex);
  });
  const states = await Promise.all(ids.map((id) => stateOf(group, id, shard)));
  for (const state of states) expect(state).toEqual(states[0]);
  for (const id of ids) expect((await verify(group.replica(id, shard).store)).faults).toEqual([]);
}

/** Returns all keys of the shard except the node-local statistics. */
async function stateOf(group: SimGroup, id: number, shard: number): Promise<Map<string, string>> {
  const state = new Map<string, string>();
  for await (const batch of group.member(id).engine.scan({})) {
    for (const { key, value } of batch) {
      if (key[3] !== shard) continue;
      if (key[4] === 1 && key[5] === 's'.charCodeAt(0)) continue;
      state.set(toHex(key), toHex(value));
    }
  }
  return state;
}
