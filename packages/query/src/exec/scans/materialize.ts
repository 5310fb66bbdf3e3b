import { type Value, type ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Columns } from '@themisdb/columnar';
import { documentVector, type IndexEntry, type StoredRecord } from '@themisdb/storage';
import type { EvaluationContext } from '@themisdb/expression';
import type { Batches, Operator, Execution } from '../operator.ts';
import { fetchPart } from './fetch-records.ts';

/** Late materialization: decodes documents that have been passed along as encoded records. */
export function makeMaterialize(nodeId: number, record: number, document: number): Operator {
  return { nodeId, open: (input, run) => decodeRows(input, record, document, run) };
}

async function* decodeRows(
  input: Batches,
  record: number,
  document: number,
  run: Execution,
): Batches {
  for await (const batch of input) {
    for (const row of batch) {
      const stored = row[record] as ValueObject;
      // A row that was spilled, or has passed `withCopiedRecords`, holds the document in place of its record.
      row[document] = isRecord(stored) ? chargedDocument(stored, run.context) : stored;
      row[record] = null;
    }
    run.memory.takeTransient();
    yield batch;
  }
}

/** Moves the records of a batch into a column vector. It takes less memory, and does not keep the blocks of their scan alive. */
export function withCopiedRecords(batch: Columns): Columns {
  const { bases } = batch;
  const register = bases.length === batch.length ? (bases[0]?.findIndex(isRecord) ?? -1) : -1;
  if (register < 0) return batch;
  const records: unknown[] = bases.map((row) => row[register]);
  if (!records.every(isRecord)) return batch;
  return batch
    .over(bases.map((row) => row.with(register, null)))
    .with([register], [documentVector(records)]);
}

/** Late materialization of a search or an index scan: fetches the documents whose uuids have been passed along. */
export function makeFetch(
  nodeId: number,
  collection: CollectionInfo,
  uuid: number,
  document: number,
): Operator {
  return {
    nodeId,
    async *open(input, run) {
      for await (const batch of input) {
        const uuids = batch.map((row) => (row[uuid] = deferredUuid(row[uuid]!)));
        for (let start = 0; start < batch.length;) {
          const records = await fetchPart(collection, uuids, start, run);
          const rows = batch.slice(start, start + records.length);
          start += records.length;
          run.counters.documentLookups += records.length;
          for (const [i, record] of records.entries())
            if (record !== undefined) rows[i]![document] = chargedDocument(record, run.context);
          run.memory.takeTransient();
          // A volatile policy can hide a row that it has shown to the search.
          const found = rows.filter((_, i) => records[i] !== undefined);
          if (found.length > 0) yield found;
        }
      }
    },
  };
}

/** The uuid that a scan has passed along, possibly in the form of its hit or its index entry. */
export function deferredUuid(value: Value): Uuid {
  return typeof value === 'string' ? (value as Uuid) : (value as unknown as IndexEntry).uuid;
}

/** Decodes a record, and charges its memory first. */
export function chargedDocument(record: StoredRecord, context: EvaluationContext): Value {
  context.charge(2 * record.byteLength);
  return record.document();
}

/** Stores an encoded record, or its index entry, in a register. Expressions never read such a register. */
export function recordValue(record: StoredRecord | IndexEntry): Value {
  return record as unknown as Value;
}

/** The estimated size of a record, without its encoded document. */
export const recordBytes = 512;

export function isRecord(value: unknown): value is StoredRecord {
  return typeof (value as Partial<StoredRecord> | null)?.readPaths === 'function';
}
