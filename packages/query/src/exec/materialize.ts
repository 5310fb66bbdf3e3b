import type { Value } from '@themisdb/base';
import type { StoredRecord } from '@themisdb/storage';
import type { Batches, Operator } from './operator.ts';

/** Late materialization: decodes documents that have been passed along as encoded records. */
export function makeMaterialize(nodeId: number, record: number, document: number): Operator {
  return { nodeId, open: (input) => decodeRows(input, record, document) };
}

async function* decodeRows(input: Batches, record: number, document: number): Batches {
  for await (const batch of input) {
    for (const row of batch) {
      row[document] = (row[record] as unknown as StoredRecord).document();
      row[record] = null;
    }
    yield batch;
  }
}

/** Stores an encoded record in a register. Expressions never read such a register. */
export function recordValue(record: StoredRecord): Value {
  return record as unknown as Value;
}

/** The estimated size of a register that holds a record. */
export const recordBytes = 512;

export function isRecord(value: object): boolean {
  return typeof (value as Partial<StoredRecord>).readPaths === 'function';
}
