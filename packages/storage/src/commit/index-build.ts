import type { TokenRange } from '@themisdb/sharding';
import { isThemisError, TimeSlice, type Value, type ValueObject } from '@themisdb/base';
import { RunWriter, scanBlocks, type KvBlock } from '@themisdb/kv';
import { stringifyJson, themisError, type ErrorCode } from '@themisdb/protocol';
import {
  declaredFields,
  encryptionOf,
  isEncryptedSearchIndex,
  type Catalog,
  type CollectionInfo,
  type IndexInfo,
} from '@themisdb/catalog';
import { valueAt } from '../format/codec/path-reader.ts';
import { envelopeBytes } from '../format/envelope.ts';
import { ownedPrefixBytes, ownerBytes, space } from '../format/keys.ts';
import type { ShardContext } from './context.ts';
import { decodeBody } from '../format/codec/row-codec.ts';
import { EntrySorter } from './entry-sorter.ts';
import { keysInRingRange } from '../format/ring-keys.ts';
import { getU64 } from '../format/codec/integers.ts';
import { IndexStatisticsCache } from '../index/statistics.ts';
import { sentFileBytes } from '../format/regions.ts';
import { OffendingRow } from '../contract/errors.ts';
import { keyNamesOf } from '../catalog/keys.ts';

/**
 * Reads the first records of a ring range on this replica, and passes their sorted index entries on as run files. Returns
 * the first ring token that did not fit into the sort buffer, and the statistics. See `IndexBuilder` in
 * `@themisdb/coordinator` for the protocol.
 */
export async function sortPiece(
  context: ShardContext,
  collection: CollectionInfo,
  indexId: number,
  range: TokenRange,
  { onRows, onFile }: { onRows(rows: number): void; onFile(file: Uint8Array): Promise<void> },
): Promise<{ readonly next: bigint | undefined; readonly sketch: Uint8Array }> {
  const { env, engine, keys, limits } = context;
  const slice = TimeSlice.urgent(env);
  const sorter = new EntrySorter(
    context,
    collection,
    collection.indexes.find(({ id }) => id === indexId)!,
    slice,
    false,
  );
  let rows = 0;
  let next: bigint | undefined;
  for await (const block of scanBlocks(
    engine,
    keysInRingRange(keys.owned(space.record, collection.id), range),
  )) {
    const { bytes, places } = block;
    if (sorter.entries.bytes >= limits.sortBytes / 4)
      next = getU64(bytes, places[0]! + ownedPrefixBytes);
    if (next !== undefined && next > range.start) break;
    next = undefined;
    await addRecords(sorter, collection, block);
    onRows((rows += places.length / 4));
    await slice.next();
  }
  const statistics = new IndexStatisticsCache();
  const writer = new RunWriter(false);
  for await (const block of sorter.entries.sorted()) {
    const { bytes, places } = block;
    writer.addBlock(block, 0);
    for (let at = 0; at < places.length; at += 4)
      statistics.notePut(indexId, bytes, places[at]!, places[at + 1]!);
    if (writer.bytes >= sentFileBytes(limits)) await onFile(writer.finish());
  }
  if (writer.bytes > 0) await onFile(writer.finish());
  return { next, sketch: statistics.save(indexId) };
}

/** Adds the entries of stored records. An error names the entity that cannot be indexed. */
export async function addRecords(
  sorter: EntrySorter,
  collection: CollectionInfo,
  { bytes, places }: KvBlock,
): Promise<void> {
  let at = 0;
  try {
    for (; at < places.length; at += 4) {
      const adding = sorter.add(
        bytes,
        places[at + 1]! - ownerBytes,
        places[at + 2]! + envelopeBytes,
        0,
      );
      if (adding !== undefined) await adding;
    }
  } catch (error) {
    if (!isThemisError(error) || error.kind !== 'invalid') throw error;
    const key = shown(decodeBody(collection, bytes, places[at + 2]! + envelopeBytes), ['_key']);
    // The error may quote the value, and the record of the job keeps it.
    const isSecret = isEncryptedSearchIndex(collection, sorter.index);
    const why = isSecret
      ? `its encrypted value does not suit a ${sorter.index.type} index`
      : error.message.replace(/\.$/, '');
    throw themisError(error.code as ErrorCode, {
      message: `the entity with the key ${key} cannot be indexed: ${why}; correct or delete that entity, and create the index again`,
      ...(!isSecret && { details: error.details, cause: error }),
    });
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

export function notUnique(
  collection: CollectionInfo,
  index: IndexInfo,
  document: ValueObject,
): Error {
  const { name, paths } = index;
  const fields = declaredFields(collection, index);
  const values = paths.map(({ steps, expandAfter, expression }, n) => {
    if (expression !== undefined)
      return Object.hasOwn(document, fields[n]!) ? shown(document, [fields[n]!]) : 'computed';
    const text = shown(document, steps.slice(0, expandAfter));
    return text !== 'null' && encryptionOf(collection, steps[0]!) ? 'encrypted' : text;
  });
  const keys = keyNamesOf(collection, index);
  const hint = values.includes('null')
    ? '; a sparse index leaves out entities without a value'
    : '';
  return themisError('UNIQUE_VIOLATION', {
    message: `unique index "${name}" cannot be built: the entity with the key ${shown(document, ['_key'])} shares its ${keys.join(', ')} (${values.join(', ')}) with another${hint}`,
    details: { index: name, fields: keys },
    cause: new OffendingRow(document),
  });
}

function shown(document: Value, steps: readonly string[]): string {
  return stringifyJson(valueAt(document, steps)).slice(0, 300);
}
