import { equalBytes, hasCode, isThemisError, type Value } from '@themisdb/base';
import { stringifyJson, themisError, type ErrorCode } from '@themisdb/protocol';
import type { KvEntry } from '@themisdb/kv';
import { decodeValue } from '../codec/decode.ts';
import { valueAt } from '../codec/path-reader.ts';
import type { CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { TransactionContext } from '../context.ts';
import { declaredFields, encryptionOf } from '../encryption.ts';
import { checkEnvelope, envelopeBytes } from '../envelope.ts';
import { keyText, rangeOf, space } from '../keys.ts';
import { PendingEntry } from '../transaction/overlay.ts';
import { after } from '../transaction/read-set.ts';
import { TransactionState } from '../transaction/state.ts';
import { ownerOfEntry, type EntryEncoder, type RawEntry } from './entries.ts';

/** Called with the number of records done, and of all as far as known. */
export type IndexProgress = (done: number, total: number) => void;

export interface IndexFiller {
  readonly context: TransactionContext;
  /** How many records a collection has, roughly. */
  readonly count: (collectionId: number) => number;
  /** See `Store.refresh`. */
  readonly refresh?: () => Promise<void>;
}

const batchRowsMax = 1000;
const zero = new Uint8Array(1);

/**
 * Fills an index over records that were there before it. Writers maintain the index since its entry in
 * the catalog says `building`; this walks the records in key order and commits their entries in
 * batches, each an ordinary transaction that is run again, smaller, when a writer came between.
 */
export async function buildIndex(
  { context, count, refresh }: IndexFiller,
  index: IndexInfo,
  onProgress: IndexProgress | undefined,
): Promise<void> {
  const { gte, lt } = rangeOf(context.keys.owned(space.record, index.collectionId));
  let from = gte;
  let rows = batchRowsMax;
  let done = 0;
  for (;;) {
    await refresh?.();
    const batch = await tryBatch(context, index, { gte: from, lt }, rows);
    if (batch === 'conflict') {
      rows = Math.max(1, rows >> 2);
      continue;
    }
    done += batch.rows;
    onProgress?.(done, Math.max(done, count(index.collectionId)));
    if (batch.last === undefined) return;
    from = new Uint8Array([...batch.last, ...zero]);
    rows = Math.min(batchRowsMax, rows * 2);
  }
}

async function tryBatch(
  context: TransactionContext,
  index: IndexInfo,
  range: { readonly gte: Uint8Array; readonly lt: Uint8Array },
  rows: number,
): Promise<{ readonly rows: number; readonly last: Uint8Array | undefined } | 'conflict'> {
  const state = new TransactionState(context, {});
  let status: 'committed' | 'rolled-back' = 'rolled-back';
  try {
    const current = mustExist(state, index);
    const records = await readBatch(state, range, rows);
    await bufferEntries(state, current, records);
    if (!state.overlay.isEmpty) await context.commit(state);
    status = 'committed';
    const isEnd = records.length < rows;
    return { rows: records.length, last: isEnd ? undefined : records[records.length - 1]!.key };
  } catch (error) {
    if (hasCode(error, 'WRITE_CONFLICT')) return 'conflict';
    throw error;
  } finally {
    state.end(status);
  }
}

/** The index as it is now: a truncation changes where its claims stand. */
function mustExist(state: TransactionState, index: IndexInfo): IndexInfo {
  const collection = state.view.catalog.byId(index.collectionId);
  const current = collection?.indexes.find(({ id }) => id === index.id);
  if (current !== undefined) return current;
  throw themisError('INDEX_NOT_FOUND', {
    message: `index "${index.name}" was dropped while it was being built`,
  });
}

async function readBatch(
  state: TransactionState,
  range: { readonly gte: Uint8Array; readonly lt: Uint8Array },
  rows: number,
): Promise<KvEntry[]> {
  const records: KvEntry[] = [];
  const options = { snapshot: state.snapshot(), limit: rows, batchEntries: rows };
  for await (const batch of state.context.engine.scan(range, options)) records.push(...batch);
  for (const { value } of records) checkEnvelope(value);
  const last = records[records.length - 1];
  const isEnd = records.length < rows;
  state.reads!.addRange({
    gte: keyText(range.gte),
    lt: isEnd ? keyText(range.lt) : after(keyText(last!.key)),
  });
  return records;
}

async function bufferEntries(
  state: TransactionState,
  index: IndexInfo,
  records: readonly KvEntry[],
): Promise<void> {
  const encoder = state.context.encoderOf(index);
  const entries: (RawEntry & { readonly claimant?: Value })[] = [];
  for (const { key, value } of records) {
    const document = decodeValue(value, envelopeBytes);
    mustFit(encoder, document);
    for (const entry of encoder.entriesOf(document, ownerOfEntry(key))) {
      entries.push(entry);
      if (index.unique) entries.push({ ...encoder.claimOf(entry.key), claimant: document });
    }
  }
  const stored = await state.context.engine.multiGet(
    entries.map(({ key }) => key),
    { snapshot: state.snapshot() },
  );
  entries.forEach(({ key, value, claimant }, i) => {
    const text = keyText(key);
    const there = stored[i] ?? state.overlay.entries.get(text)?.value;
    if (claimant !== undefined && there !== undefined && !equalBytes(there, value))
      throw notUnique(state.view.catalog.byId(index.collectionId)!, index, claimant);
    if (stored[i] !== undefined) return;
    state.overlay.entries.set(new PendingEntry(key, { index, existed: false, value }));
    state.overlay.bytes += key.length + value.length + 8;
  });
}

function mustFit({ check }: EntryEncoder, document: Value): void {
  try {
    check?.(document);
  } catch (error) {
    if (!isThemisError(error)) throw error;
    throw themisError(error.code as ErrorCode, {
      message: `the entity with the key ${shown(document, ['_key'])} cannot be indexed: ${error.message}`,
      cause: error,
    });
  }
}

function notUnique(collection: CollectionInfo, index: IndexInfo, document: Value): Error {
  const { name, paths } = index;
  const fields = declaredFields(collection, index);
  const values = paths.map(({ steps, expandAfter }) => {
    const text = shown(document, steps.slice(0, expandAfter));
    return text !== 'null' && encryptionOf(collection, steps[0]!) ? 'encrypted' : text;
  });
  const hint = values.includes('null')
    ? '; a sparse index leaves out entities without a value'
    : '';
  return themisError('UNIQUE_VIOLATION', {
    message: `unique index "${name}" cannot be built: the entity with the key ${shown(document, ['_key'])} shares its ${fields.join(', ')} (${values.join(', ')}) with another${hint}`,
    details: { index: name, fields },
  });
}

function shown(document: Value, steps: readonly string[]): string {
  return stringifyJson(valueAt(document, steps)).slice(0, 300);
}
