import type { Wal, WalRecord } from '@themisdb/wal';

/** Returns a log that always holds `records`. It discards what is appended, such as the command of a migration. */
export function logOf(records: readonly WalRecord[]): Wal {
  return {
    append: () => Promise.resolve(),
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
