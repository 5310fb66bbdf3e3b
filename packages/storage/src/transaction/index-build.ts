import {
  assert,
  compareBytes,
  equalBytes,
  hasCode,
  isThemisError,
  makeObject,
  type Env,
  type Value,
} from '@themisdb/base';
import type { KvEntry } from '@themisdb/kv';
import { stringifyJson, themisError, type ErrorCode } from '@themisdb/protocol';
import { declaredFields, encryptionOf } from '../catalog/encryption.ts';
import { isPersistent } from '../catalog/persistent-index.ts';
import type { Catalog, CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { IndexedBatch } from '../contract/shard.ts';
import { PathReader, valueAt } from '../format/codec/path-reader.ts';
import { envelopeBytes } from '../format/envelope.ts';
import { keyText, type KeyText } from '../format/keys.ts';
import { ownerOfEntry, type EntryEncoder, type RawEntry } from '../index/entries.ts';
import type { KeyRange } from '../index/range.ts';
import type { TransactionContext } from './context.ts';
import { TransactionState } from './state.ts';
import { PendingEntry } from './write-buffer.ts';
import { decodeBody } from '../format/codec/row-codec.ts';
import { indexedAs } from '../catalog/index-info.ts';

const batchRowsFirst = 32;
const batchRowsMax = 1000;
const batchBytesMax = 4 * 1024 * 1024;
/** Slow batches are made smaller, so that a batch on another node ends well within the timeout of its RPC. */
const batchMsMax = 500;
const backoffMsMax = 100;
const zero = new Uint8Array(1);

/**
 * Online index build: indexes the existing records without blocking writers. `SchemaChanges` performs
 * steps 1 and 3, and this function step 2 for a range of record keys, in batches whose size adapts to conflicts,
 * bytes and time.
 *
 * 1. Add the index to the catalog in state `building`. From then on, every writer maintains it. Writers
 * that began earlier conflict on the collection's catalog key and retry.
 * 2. Backfill: scan the records in key order and commit their entries in batches. Each batch is a
 * serializable transaction, which is retried with fewer rows after a conflict.
 * 3. Set the state to `ready`. This is the commit point.
 *
 * If the build fails, the index is removed. After a crash or leader change between steps 1 and 3, the
 * index remains in state `building`, unused by queries. The coordinator of the next leader resumes step 2 from
 * the last saved position (`IndexBuilder`). Repeating a batch is harmless.
 *
 * Invariants:
 * 1. Queries read only indexes that are `ready` in their snapshot.
 * 2. A batch commits only if the record range that it read is unchanged, so it never writes a stale entry.
 * 3. The backfill advances strictly in key order. Every record before its position has all its entries,
 * and writers keep them current.
 */
export async function backfillRange(
  { clock, timers }: Pick<Env, 'clock' | 'timers'>,
  { gte, lt }: KeyRange,
  runBatch: (range: KeyRange, rows: number) => Promise<IndexedBatch | undefined>,
): Promise<void> {
  let from = gte;
  let rows = batchRowsFirst;
  for (let conflicts = 0; ;) {
    const startMs = clock.monotonicMs();
    const batch = await runBatch({ gte: from, lt }, rows);
    if (batch === undefined) {
      rows = Math.max(1, rows >> 2);
      // A lock is refused without any I/O, so retrying at once would keep its holder from running.
      if (++conflicts > 1) await timers.sleep(Math.min(backoffMsMax, 2 ** (conflicts - 2)));
      continue;
    }
    conflicts = 0;
    if (batch.last === undefined) return;
    assert(compareBytes(batch.last, from) >= 0, 'invariant 3: the backfill advances in key order');
    from = new Uint8Array([...batch.last, ...zero]);
    const byTime = Math.max(batchRowsFirst, (rows * batchMsMax) / (clock.monotonicMs() - startMs));
    const byBytes = (rows * batchBytesMax) / batch.bytes;
    rows = Math.ceil(Math.min(batchRowsMax, rows * 4, byBytes, byTime));
  }
}

/**
 * Indexes the first `rows` records of a range in one transaction. Returns undefined after a conflict.
 * @param skipped The keys of records to leave out.
 */
export async function backfillBatch(
  context: TransactionContext,
  index: IndexInfo,
  range: KeyRange,
  rows: number,
  skipped?: ReadonlySet<KeyText>,
): Promise<IndexedBatch | undefined> {
  const state = new TransactionState(context, {});
  let status: 'committed' | 'rolled-back' = 'rolled-back';
  try {
    const current = mustExist(state.view.catalog, index);
    const records = await readBatch(state, range, rows);
    const wanted = skipped ? records.filter(({ key }) => !skipped.has(keyText(key))) : records;
    await bufferEntries(state, current, wanted).catch(async (error: unknown) => {
      // A record and a claim on different shards prove a violation only if both are still current.
      await state.view.validate?.();
      throw error;
    });
    if (!state.writeBuffer.isEmpty) await context.commit(state);
    status = 'committed';
    const isEnd = records.length < rows;
    const bytes = records.reduce((sum, { value }) => sum + value.length, 0);
    return {
      rows: records.length,
      bytes,
      last: isEnd ? undefined : records[records.length - 1]!.key,
    };
  } catch (error) {
    if (hasCode(error, 'WRITE_CONFLICT')) return undefined;
    throw error;
  } finally {
    state.end(status);
  }
}

/** Returns the current definition of the index. */
export function mustExist(catalog: Catalog, index: IndexInfo): IndexInfo {
  const collection = catalog.byId(index.collectionId);
  const current = collection?.indexes.find(({ id }) => id === index.id);
  if (current !== undefined) return current;
  throw themisError('INDEX_NOT_FOUND', {
    message: `index "${index.name}" was dropped while it was being built`,
  });
}

async function readBatch(
  state: TransactionState,
  { gte, lt }: KeyRange,
  rows: number,
): Promise<KvEntry[]> {
  const records: KvEntry[] = [];
  const options = { snapshot: state.snapshot(), limit: rows, batchEntries: rows };
  for await (const batch of state.context.engine.scan({ gte, lt }, options)) records.push(...batch);
  const end = records.length < rows ? lt : new Uint8Array([...records.at(-1)!.key, ...zero]);
  state.reads!.addRange({ gte: keyText(gte), lt: keyText(end) });
  state.view.narrowScan?.({ gte, lt: end });
  return records;
}

/** Buffers the entries of an index for records in their stored form. @throws UNIQUE_VIOLATION */
export async function bufferEntries(
  state: TransactionState,
  index: IndexInfo,
  records: readonly KvEntry[],
): Promise<void> {
  const encoder = state.context.encoderOf(index);
  const collection = indexedAs(state.view.catalog.byId(index.collectionId)!, index);
  const decode = decoderFor(collection, index);
  const entries: (RawEntry & { readonly claimant?: Uint8Array })[] = [];
  for (const { key, value } of records) {
    if (state.isSliceOver()) await state.pause();
    const document = decode(value);
    for (const _ of encoder.precompute?.(document) ?? []) await state.pause();
    mustFit(encoder, document);
    for (const entry of encoder.entriesOf(document, ownerOfEntry(key))) {
      entries.push(entry);
      const placed = encoder.placedOf(entry);
      if (placed !== undefined)
        entries.push(index.unique ? { ...placed, claimant: value } : placed);
    }
  }
  // An entry that a writer has added is simply written again, so only unique values need a lookup.
  const looked = index.unique ? entries.map(({ key }) => key) : [];
  const stored = await state.context.engine.multiGet(looked, { snapshot: state.snapshot() });
  entries.forEach(({ key, value, claimant }, i) => {
    const there = claimant && (stored[i] ?? state.writeBuffer.entries.get(keyText(key))?.value);
    if (claimant !== undefined && there !== undefined && !equalBytes(there, value))
      throw notUnique(collection, index, decodeBody(collection, claimant, envelopeBytes));
    if (stored[i] !== undefined) return;
    state.writeBuffer.entries.set(new PendingEntry(key, { index, existed: false, value }));
    state.writeBuffer.bytes += key.length + value.length + 8;
  });
}

/** Returns a function that decodes a record, or only the attributes that an index on plain attributes reads. */
function decoderFor(collection: CollectionInfo, index: IndexInfo): (envelope: Uint8Array) => Value {
  const paths = [...index.paths, ...index.storedPaths];
  if (!isPersistent(index) || paths.some(({ expression }) => expression !== undefined))
    return (envelope) => decodeBody(collection, envelope, envelopeBytes);
  const names = [...new Set(paths.map(({ steps }) => steps[0]!))];
  const reader = new PathReader(names.map((name) => ({ steps: [name] })));
  const values: Value[] = [];
  return (envelope) => {
    reader.read(envelope, envelopeBytes, values, 0, collection.layout);
    const document = makeObject();
    for (const [i, name] of names.entries()) document[name] = values[i]!;
    return document;
  };
}

function mustFit({ check }: EntryEncoder, document: Value): void {
  try {
    check?.(document);
  } catch (error) {
    if (!isThemisError(error)) throw error;
    throw themisError(error.code as ErrorCode, {
      message: `the entity with the key ${shown(document, ['_key'])} cannot be indexed: ${error.message.replace(/\.$/, '')}; correct or delete that entity, and create the index again`,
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
