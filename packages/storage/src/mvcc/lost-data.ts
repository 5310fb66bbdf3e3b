import { equalBytes } from '@themisdb/base';
import { keyText } from '../format/keys.ts';
import type { ShardState } from './shard-state.ts';

/** Returns the regions with a prefix that have a part of which no replica has an intact copy. */
export function lostRegions({ engine }: ShardState, prefix: Uint8Array): Uint8Array[] {
  const regions = new Map(engine.damage?.lost().map(({ region }) => [keyText(region), region]));
  return [...regions.values()].filter((region) =>
    equalBytes(region.subarray(0, prefix.length), prefix),
  );
}
