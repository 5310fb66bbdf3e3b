import { useEffect, useRef, useState } from 'react';
import { useTopology } from '../../server/topology.ts';

/** Returns each shard's committed log entries per second between the last two topology polls. */
export function useLogRates(): ReadonlyMap<string, number> {
  const { data, dataUpdatedAt: atMs } = useTopology();
  const last = useRef(new Map<string, { readonly index: number; readonly atMs: number }>());
  const [rates, setRates] = useState(new Map<string, number>());
  useEffect(() => {
    const next = new Map<string, number>();
    const leaders = (data?.nodes ?? [])
      .flatMap(({ shards = [] }) => shards)
      .filter(({ role }) => role === 'leader');
    for (const { shard_id, commit_index: index = 0 } of leaders) {
      const before = last.current.get(shard_id);
      if (before !== undefined && before.atMs < atMs)
        next.set(shard_id, (1000 * Math.max(0, index - before.index)) / (atMs - before.atMs));
      last.current.set(shard_id, { index, atMs });
    }
    setRates(next);
  }, [data, atMs]);
  return rates;
}
