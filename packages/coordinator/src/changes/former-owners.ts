import { allOrFirstError, viewOf } from '@themisdb/base';
import { mayHold } from '@themisdb/sharding';
import type { Store, Timestamp } from '@themisdb/storage';
import { idAtEnd, KeySpace, metaName, rangeOf } from '@themisdb/storage/format';
import type { ShardStates } from '../read/shard-states.ts';

/** Implements `Store.absentFormerOwners`. A move is known only from the shard that took the range. */
export async function absentFormerOwners(
  { map, states, outages }: Pick<ShardStates, 'map' | 'states' | 'outages'>,
  after: Timestamp,
): ReturnType<Store['absentFormerOwners']> {
  if (outages.size === 0) return () => undefined;
  const moves: { from: number; to: number; isOfTenant: boolean }[] = [];
  const reads = [...states].flatMap(([to, state]) =>
    [metaName.lastTransfer, metaName.lastTenantTransfer].map(async (name) => {
      for await (const batch of state.scan(rangeOf(new KeySpace(to).meta(name)), {}))
        for (const { key, value } of batch)
          if (viewOf(value).getBigUint64(0) > after)
            moves.push({
              from: idAtEnd(key),
              to,
              isOfTenant: name === metaName.lastTenantTransfer,
            });
    }),
  );
  await allOrFirstError(reads);
  return (collection) => {
    const hasTenants =
      (collection.shardKey ?? collection.colocatedIn ?? collection.home) !== undefined;
    const owners = new Set([...states.keys()].filter((shard) => mayHold(map, shard, collection)));
    // The loop also visits the shards that it adds.
    for (const owner of owners) {
      if (outages.has(owner)) return owner;
      for (const { from, to, isOfTenant } of moves)
        if (to === owner && (hasTenants || !isOfTenant)) owners.add(from);
    }
    return undefined;
  };
}
