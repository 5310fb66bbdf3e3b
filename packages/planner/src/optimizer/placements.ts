import { shownNameOf, storesRows } from '@themisdb/catalog';
import type { Plan } from '../plan/node.ts';
import type { Statistics } from './rule.ts';

/** Describes where the collections of a plan lie, with one text for those that lie alike. */
export function placementsOf({ reads, writes }: Plan, statistics: Statistics): string[] {
  const names = new Map<string, Set<string>>();
  for (const collection of [...writes, ...reads].filter(storesRows)) {
    const { type, shard } = statistics.placementOf?.(collection) ?? {};
    if (type === undefined) continue;
    const { shardKey } = collection;
    const place =
      shard !== undefined
        ? `${type} on ${shard}`
        : shardKey === undefined
          ? type
          : `${type} by ${shardKey}`;
    names.set(place, (names.get(place) ?? new Set<string>()).add(shownNameOf(collection)));
  }
  return [...names].map(([place, tables]) => `${place} (${[...tables].join(', ')})`);
}
