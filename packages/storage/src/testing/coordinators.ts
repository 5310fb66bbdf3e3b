import type { Env } from '@themisdb/base';
import { equalArcs } from '@themisdb/sharding';
import type { Shard } from '../contract/shard.ts';
import type { Store } from '../contract/store.ts';
import { participantOf, SpanningStore } from '../spanning/spanning-store.ts';
import type { ShardGroup } from './shard-group.ts';

/** What a coordinator asks of a shard when it commits. */
export const commitCalls = ['commit', 'expect', 'prepare', 'decide', 'finish', 'abort'] as const;

/** Carries a call to a shard, or does not. */
export type Carry = (
  call: { readonly shard: number; readonly name: keyof Shard },
  run: () => Promise<unknown>,
) => Promise<unknown>;

/** The same shard, whose calls are carried by `carry`. */
export function carried(shard: Shard, carry: Carry): Shard {
  return new Proxy(shard, {
    get(target, name: keyof Shard) {
      const member = target[name];
      if (typeof member !== 'function') return member;
      const call = member.bind(target) as (...given: unknown[]) => Promise<unknown>;
      return (...given: unknown[]) => carry({ shard: target.id, name }, () => call(...given));
    },
  });
}

/** One more node that runs transactions over the same shards, and reaches them by `carry`. */
export function openCoordinator(
  env: Env,
  stores: ReadonlyMap<number, Store>,
  carry: Carry,
): Promise<SpanningStore> {
  const shards = new Map(
    [...stores].map(([id, store]) => [id, carried(participantOf(store), carry)]),
  );
  return SpanningStore.open({ env, map: equalArcs(stores.size), shards, stores });
}

/** The same over replicated shards, on the node with that number. */
export function openOverGroups(
  groups: readonly ShardGroup[],
  node: number,
  carry: Carry,
): Promise<SpanningStore> {
  const { env, replicas: ofFirst } = groups[0]!;
  const reach = (group: ShardGroup): Shard =>
    group.reach((name, run) => carry({ shard: group.id, name }, run));
  return SpanningStore.open({
    env,
    map: equalArcs(groups.length),
    shards: new Map(groups.map((group) => [group.id, reach(group)])),
    stores: new Map(groups.map(({ id, replicas }) => [id, replicas[node]!.store])),
    catchUp: async (timestamp) => {
      while (ofFirst[node]!.machine.applied.timestamp < timestamp) await env.timers.sleep(1);
    },
  });
}
