import { prefixEnd, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { IndexInfo } from '../contract/catalog.ts';
import type { IndexRange } from '../contract/transaction.ts';
import type { EntryEncoder } from './entries.ts';

export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/** The key interval of an index range. Tuples are prefix-free, so each value covers one interval. */
export function keyRangeOf(encoder: EntryEncoder, range: IndexRange): KeyRange {
  return intervalOf(encoder, range, (values) => encoder.prefix(values));
}

/** The interval of the global entries in an index range that fixes at least the first value. */
export function globalRangeOf(encoder: EntryEncoder, range: IndexRange): KeyRange {
  return intervalOf(encoder, range, (values) => encoder.globalKey(encoder.prefix(values)));
}

/**
 * Whether a range with this many equality conditions is read from the global entries. A condition on the shard
 * key takes precedence, because the entities are then on the same shard as their local entries.
 */
export function readsGlobalEntries(
  { global, routingField = Infinity }: IndexInfo,
  equalFields: number,
): boolean {
  return global === true && equalFields > 0 && routingField >= equalFields;
}

function intervalOf(
  { index }: EntryEncoder,
  range: IndexRange,
  prefixOf: (values: readonly Value[]) => Uint8Array,
): KeyRange {
  checkRange(index, range);
  const { equal, lower, upper } = range;
  const whole = prefixOf(equal);
  const gte = lower === undefined ? whole : prefixOf([...equal, lower.value]);
  const lt = upper === undefined ? whole : prefixOf([...equal, upper.value]);
  return {
    gte: lower !== undefined && !lower.inclusive ? prefixEnd(gte)! : gte,
    lt: upper === undefined || upper.inclusive ? prefixEnd(lt)! : lt,
  };
}

function checkRange(index: IndexInfo, { equal, lower, upper }: IndexRange): void {
  const fields = equal.length + (lower !== undefined || upper !== undefined ? 1 : 0);
  if (fields <= index.paths.length) return;
  throw themisError('BAD_REQUEST', {
    message: `the range names ${fields} fields; index "${index.name}" has ${index.paths.length}`,
  });
}
