import type { Value, ValueObject } from '@themisdb/base';
import type { StoredRecord } from '@themisdb/storage';
import type { EvaluationContext } from '@themisdb/expression';
import type { Batches, Operator, Run } from '../operator.ts';

/** Late materialization: decodes documents that have been passed along as encoded records. */
export function makeMaterialize(nodeId: number, record: number, document: number): Operator {
  return { nodeId, open: (input, run) => decodeRows(input, record, document, run) };
}

async function* decodeRows(input: Batches, record: number, document: number, run: Run): Batches {
  for await (const batch of input) {
    for (const row of batch) {
      const stored = row[record] as ValueObject;
      // A row that was spilled holds the document in place of its record.
      row[document] = isRecord(stored) ? chargedDocument(stored, run.context) : stored;
      row[record] = null;
    }
    run.memory.takeTransient();
    yield batch;
  }
}

/** Decodes a record, and charges its memory first. */
export function chargedDocument(record: StoredRecord, context: EvaluationContext): Value {
  context.charge(2 * record.byteLength);
  return record.document();
}

/** Stores an encoded record in a register. Expressions never read such a register. */
export function recordValue(record: StoredRecord): Value {
  return record as unknown as Value;
}

/** The estimated size of a record, without its encoded document. */
export const recordBytes = 512;

export function isRecord(value: unknown): value is StoredRecord {
  return typeof (value as Partial<StoredRecord> | null)?.readPaths === 'function';
}
