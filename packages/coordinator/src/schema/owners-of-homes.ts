import { rangesOfHome, type ShardMap } from '@themisdb/sharding';
import { entriesOfStep, type SchemaStep } from '@themisdb/storage/catalog';
import { ownersOf } from '../read/shard-states.ts';

/** Returns the shards that must learn of a step's new collections at once, because they could not place their keys otherwise. */
export function ownersOfHomes(map: ShardMap, step: SchemaStep): readonly number[] {
  const homes = new Set(entriesOfStep(step).flatMap(({ info }) => info.home ?? []));
  return ownersOf(map, [...homes].flatMap(rangesOfHome));
}
