import type { CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord, TableReader, Transaction } from '@themisdb/storage';
import { expect, test } from 'vitest';
import { fetchPart, newFetchSize } from './fetch-records.ts';

test.each([10, 40_000_000])(
  'a part reads a repeated key once, with rows of %d bytes',
  async (byteLength) => {
    const names = ['a', 'b', 'a', 'gone', 'b', 'c', 'a'] as Uuid[];
    const reader = {
      getMany(uuids: readonly Uuid[]) {
        expect(new Set(uuids).size).toBe(uuids.length);
        return uuids.map((uuid) => (uuid === 'gone' ? undefined : { uuid, byteLength }));
      },
    } as unknown as TableReader;
    const [table, size] = [{} as CollectionInfo, newFetchSize()];
    const run = { transaction: {} as Transaction, fetchSize: () => size };
    const found: (StoredRecord | undefined)[] = [];
    while (found.length < names.length)
      found.push(...(await fetchPart(table, names, found.length, run, reader)));
    expect(found.map((record) => record?.uuid ?? 'gone')).toEqual(names);
  },
);
