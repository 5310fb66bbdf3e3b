import { assert } from '@themisdb/base';
import {
  PathReader,
  type IndexEntry,
  type ProjectedRecord,
  type StoredRecord,
} from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import { coveredBy, sameSteps } from '@themisdb/planner';
import { attributeAt } from '../attribute-path.ts';
import { recordValue } from './materialize.ts';
import type { Row } from '../operator.ts';
import type { Reader } from './scan.ts';

/** An attribute that a scan reads, and the register that receives it. */
export interface Field {
  readonly register: number;
  /** The attribute path, which is empty for the whole document. */
  readonly steps: readonly string[];
  readonly early: boolean;
  /** See `AttributePath`. */
  readonly acceptsReals?: boolean;
  /** If set, the register receives the encoded record, the index entry or the uuid instead of the document, for late materialization. */
  readonly deferred?: 'record' | 'uuid';
}

/**
 * Reads attributes from encoded records in two passes: first those that the filters need, then the rest. Whole
 * documents are decoded only on request. The projection registers of each pass must be contiguous and in field order.
 */
export function recordReader(fields: readonly Field[]): Reader<StoredRecord> {
  return {
    early: readFields(fields.filter((field) => field.early)),
    late: readFields(fields.filter((field) => !field.early)),
    bytesOf: (record) => record.byteLength,
  };
}

type Read<Item> = (item: Item, row: Row) => void;

function readFields(fields: readonly Field[]): Read<StoredRecord> {
  const reads: Read<StoredRecord>[] = [];
  const projected = fields.filter((field) => field.steps.length > 0);
  const [first] = projected;
  if (first !== undefined) {
    assert(
      projected.every((field, i) => field.register === first.register + i),
      'projection registers are contiguous',
    );
    const reader = new PathReader(
      projected.map(({ steps, acceptsReals = false }) => ({ steps, acceptsReals })),
    );
    const { register } = first;
    reads.push((record, row) => record.readPaths(reader, row, register));
  }
  const whole = fields.find((field) => field.steps.length === 0);
  if (whole !== undefined) {
    const { register, deferred } = whole;
    if (deferred === 'record')
      reads.push((record, row) => void (row[register] = recordValue(record)));
    else if (deferred === 'uuid') reads.push((record, row) => void (row[register] = record.uuid));
    else reads.push((record, row) => void (row[register] = record.document()));
  }
  return together(reads);
}

function together<Item>(reads: readonly Read<Item>[]): Read<Item> {
  const [first, second] = reads;
  if (first === undefined) return () => undefined;
  if (second === undefined) return first;
  if (reads.length === 2) {
    return (item, row) => {
      first(item, row);
      second(item, row);
    };
  }
  return (item, row) => {
    for (const read of reads) read(item, row);
  };
}

/** Reads the attributes of a `ProjectedRecord` that has these paths. Any other attribute becomes null. */
export function projectionReader(
  fields: readonly Field[],
  paths: readonly (readonly string[])[],
): Reader<StoredRecord> {
  const reads = fields.map(({ register, steps }): Read<StoredRecord> => {
    const at = paths.findIndex((path) => sameSteps(path, steps));
    return (record, row) => void (row[register] = (record as ProjectedRecord).values[at] ?? null);
  });
  return { early: together(reads), late: together([]) };
}

/** Reads from index entries alone, for covering scans. */
export function entryReader(fields: readonly Field[], index: IndexInfo): Reader<IndexEntry> {
  const reads = (early: boolean): Read<IndexEntry> =>
    together(
      fields
        .filter((field) => field.early === early)
        .map(({ register, steps, deferred }): Read<IndexEntry> => {
          if (deferred === 'uuid') return (entry, row) => void (row[register] = entry.uuid);
          if (deferred === 'record')
            return (entry, row) => void (row[register] = recordValue(entry));
          const { part, position, rest } = coveredBy(index, steps)!;
          if (rest.length === 0) {
            return (entry, row) => void (row[register] = entry[part][position] ?? null);
          }
          return (entry, row) => {
            row[register] = attributeAt(entry[part][position] ?? null, rest);
          };
        }),
    );
  return { early: reads(true), late: reads(false) };
}
