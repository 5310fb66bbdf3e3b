import type { Env } from '@themisdb/base';
import { equalArcs } from '@themisdb/sharding';
import { type Shard, type ShardStore } from '@themisdb/storage';
import type { ShardGroup } from '@themisdb/storage/testing';
import { Coordinator } from '../coordinator.ts';

/** The calls that a coordinator makes to a shard during a commit. */
export const commitCalls = [
  'commit',
  'expect',
  'prepare',
  'decide',
  'commitPrepared',
  'abort',
] as const;

/** A fake transport, which may deliver a call to a shard, delay it or drop it. */
export type Carry = (
  call: { readonly shard: number; readonly name: keyof Shard },
  run: () => Promise<unknown>,
) => Promise<unknown>;

/** Wraps a shard so that its calls go through the transport `carry`. */
function carried(shard: Shard, carry: Carry): Shard {
  return new Proxy(shard, {
    get(target, name: keyof Shard) {
      // A shard behind a transport cannot be pinned synchronously.
      if (name === 'tryPin') return undefined;
      const member = target[name];
      if (typeof member !== 'function') return member;
      const call = member.bind(target) as (...given: unknown[]) => Promise<unknown>;
      return (...given: unknown[]) => carry({ shard: target.id, name }, async () => call(...given));
    },
  });
}

/** Opens an additional coordinator over the same shards, which it reaches through the transport `carry`. */
export function openCoordinator(
  env: Env,
  stores: ReadonlyMap<number, ShardStore>,
  carry: Carry,
): Promise<Coordinator> {
  const shards = new Map([...stores].map(([id, store]) => [id, carried(store.participant, carry)]));
  return Promise.resolve(new Coordinator({ env, map: equalArcs(stores.size), shards, stores }));
}

/** Like `openCoordinator`, but over replicated shards and on the given node. */
export function openOverGroups(
  groups: readonly ShardGroup[],
  node: number,
  carry: Carry,
): Promise<Coordinator> {
  const { env, replicas: ofFirst } = groups[0]!;
  const reach = (group: ShardGroup): Shard =>
    group.reach((name, run) => carry({ shard: group.id, name }, run));
  const { machine } = ofFirst[node]!;
  const coordinator = new Coordinator({
    env,
    map: equalArcs(groups.length),
    shards: new Map(groups.map((group) => [group.id, reach(group)])),
    stores: new Map(groups.map(({ id, replicas }) => [id, replicas[node]!.store])),
    firstReplica: {
      isAlone: false,
      async catchUp(timestamp) {
        const isBehind = (): boolean =>
          timestamp === undefined
            ? groups[0]!.committedAfter(machine.applied.index).length > 0
            : machine.applied.timestamp < timestamp;
        while (isBehind()) await env.timers.sleep(1);
      },
    },
  });
  return Promise.resolve(coordinator);
}
