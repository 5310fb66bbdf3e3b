import { expect, test } from 'vitest';
import { collect, onNode, open, record, records, settle } from './testing/fixture.ts';

test(
  'several groups are read in one pass, also those whose records were moved or replaced',
  onNode(async (env) => {
    const wal = await open(env);
    await wal.append([...records(7, 1, 5), ...records(8, 1, 5)]);
    for (let i = 1; i <= 60; i++) await wal.append([record(1, i, 1, 1_000)]);
    await wal.append([record(7, 4, 2), record(7, 5, 2)]);
    // This frees most of the oldest segment, so its remaining records are relocated.
    await wal.truncateBefore(1, 50);
    await settle(env);
    expect(wal.stats().relocatedRecords).toBeGreaterThan(0);
    await wal.close();
    const again = await open(env);
    const found = await again.readGroups([1, 7, 9]);
    expect([...found.keys()]).toEqual([1, 7, 9]);
    for (const [group, read] of found) expect(read).toEqual(await collect(again, group));
    expect(found.get(7)!.map(({ term }) => term)).toEqual([1, 1, 1, 2, 2]);
    expect(found.get(9)).toEqual([]);
  }),
);
