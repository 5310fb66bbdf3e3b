import type { Wal, WalRecord } from '@themisdb/wal';

/** Returns a read-only log that holds `records`. */
export function logOf(records: readonly WalRecord[]): Wal {
  return {
    append: () => Promise.reject(new Error('the fixture is read only')),
    reserve: () => undefined,
    async *replay(_group, from = 0) {
      const rest = records.filter(({ index }) => index >= from);
      if (rest.length > 0) yield rest;
    },
    readGroups: () => Promise.resolve(new Map([[1, records]])),
    bounds: () => ({ first: records[0]!.index, last: records[records.length - 1]!.index }),
    groups: () => [1],
    truncateBefore: () => Promise.resolve(),
    stats: () => {
      throw new Error('not asked for');
    },
    close: () => Promise.resolve(),
  };
}
