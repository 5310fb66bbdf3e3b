import { isArray, type Value, type Steps } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import type { StoredRecord, TableReader } from '@themisdb/storage';
import { type Evaluate, type EvaluationContext, settle } from '@themisdb/expression';
import { uuidOfId, uuidOfKeyValue, uuidOfUrn } from '../entity-id.ts';
import type { Test } from '../filter.ts';
import { mapRows } from '../map-rows.ts';
import type { Batch, Batches, Operator, Row, Execution } from '../operator.ts';
import type { Reader, Source } from './scan.ts';
import { fetchPart } from './fetch-records.ts';

export interface PrimaryScanDeps {
  readonly collection: CollectionInfo;
  readonly attribute: '_key' | '_id' | '_urn';
  readonly value: Evaluate;
  readonly many: boolean;
  readonly reader: Reader<StoredRecord>;
  readonly test: Test | undefined;
}

/** Scans by primary key. The keys of a whole batch of outer rows are fetched in one read. */
export function makePrimaryScan(nodeId: number, deps: PrimaryScanDeps): Operator {
  return {
    nodeId,
    open: (input, run) => lookUpRows(input, deps, run),
  };
}

/** Reads a record into a row. Returns undefined if the row fails the scan's filter. */
function filled(
  row: Row,
  record: StoredRecord,
  { reader, test }: PrimaryScanDeps,
  run: Execution,
  context: EvaluationContext,
): Row | undefined {
  reader.early(record, row);
  if (test !== undefined && !test(row, context)) {
    run.counters.filtered++;
    return undefined;
  }
  reader.late(record, row);
  return row;
}

async function* lookUpRows(input: Batches, deps: PrimaryScanDeps, run: Execution): Batches {
  const { collection } = deps;
  for await (const batch of input) {
    const table = run.transaction.reader(collection);
    const wanted = await mapRows(batch, run, (row, context) => uuidsOf(deps, row, context, table));
    for (const { outers, uuids } of questions(batch, wanted, run.batchRows))
      for (let start = 0; start < uuids.length;) {
        const records = await fetchPart(collection, uuids, start, run, table);
        const owners = outers.slice(start, (start += records.length));
        for (const record of records) if (record !== undefined) run.counters.scannedIndex++;
        const rows = await mapRows(
          records,
          run,
          (record, context, i) => record && filled(owners[i]!.slice(), record, deps, run, context),
        );
        if (run.checkpoint()) await run.pause();
        const out = rows.filter((row) => row !== undefined);
        if (out.length > 0) yield out;
      }
  }
}

type Keys = Pick<PrimaryScanDeps, 'collection' | 'attribute' | 'value' | 'many'>;

/** The records with the keys of one outer row. */
export function primarySource(keys: Keys): Source<StoredRecord> {
  return {
    async *open(outer, run) {
      const uuids = await run.evaluate((context) => uuidsOf(keys, outer, context));
      for (let start = 0; start < uuids.length;) {
        const records = await fetchPart(keys.collection, uuids, start, run);
        start += records.length;
        const found = records.filter((record) => record !== undefined);
        run.counters.scannedIndex += found.length;
        yield found;
      }
    },
  };
}

/** A batch of uuids to fetch, each with its outer row. */
interface LookupBatch {
  readonly outers: Row[];
  readonly uuids: Uuid[];
}

function* questions(
  batch: Batch,
  wanted: readonly (readonly Uuid[])[],
  uuidsMax: number,
): Generator<LookupBatch, void> {
  let question: LookupBatch = { outers: [], uuids: [] };
  for (const [i, outer] of batch.entries()) {
    for (const uuid of wanted[i]!) {
      question.outers.push(outer);
      question.uuids.push(uuid);
      if (question.uuids.length < uuidsMax) continue;
      yield question;
      question = { outers: [], uuids: [] };
    }
  }
  if (question.uuids.length > 0) yield question;
}

/** The distinct uuids that a row looks up. Values that are invalid for the key attribute are ignored. */
function uuidsOf(
  deps: Keys,
  row: Row,
  context: EvaluationContext,
  table?: TableReader,
): readonly Uuid[] {
  const value = deps.value(row, context);
  if (deps.many) return isArray(value) ? settle(distinctUuids(deps, value, context), context) : [];
  const uuid = uuidOf(deps, value, table);
  return uuid === undefined ? [] : [uuid];
}

function* distinctUuids(
  deps: Keys,
  values: readonly Value[],
  context: EvaluationContext,
): Steps<readonly Uuid[]> {
  const uuids = new Set<Uuid>();
  context.charge(values.length * uuidBytes);
  for (const value of values) {
    if (context.work(uuidUnits)) yield;
    const uuid = uuidOf(deps, value);
    if (uuid !== undefined) uuids.add(uuid);
  }
  return [...uuids];
}

// The cost of hashing a key to its uuid, in units of `EvaluationContext.work`.
const uuidUnits = 50;
const uuidBytes = 80;

/** @param table Spares the hash of a key that was used recently. */
export function uuidOf(
  { attribute, collection }: Pick<Keys, 'attribute' | 'collection'>,
  value: Value,
  table?: Pick<TableReader, 'uuidOf'>,
): Uuid | undefined {
  if (typeof value !== 'string') return undefined;
  if (attribute === '_key') return uuidOfKeyValue(collection, value, table);
  return attribute === '_id' ? uuidOfId(collection, value) : uuidOfUrn(collection, value);
}
