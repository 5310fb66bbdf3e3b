import { prefixEnd, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { IndexInfo } from '@themisdb/catalog';
import type { IndexRange } from '../contract/transaction.ts';
import type { EntryEncoder } from './entries.ts';

export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/**
 * Returns the key interval of an index range. No encoded value is a prefix of another, so all entries with a
 * given value form one contiguous interval.
 */
export function keyRangeOf(encoder: EntryEncoder, range: IndexRange): KeyRange {
  return intervalOf(encoder, range, (values) => encoder.prefix(values));
}

/** The interval of the global entries in an index range that fixes at least the first value. */
export function globalRangeOf(encoder: EntryEncoder, range: IndexRange): KeyRange {
  return intervalOf(encoder, range, (values) => encoder.globalKey(encoder.prefix(values)));
}

/**
 * Whether a lookup with this many equality conditions uses the global index's entries, which are distributed
 * by value. A lookup that also fixes the shard key uses the local entries instead, because those are on the
 * same shard as the entities.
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
