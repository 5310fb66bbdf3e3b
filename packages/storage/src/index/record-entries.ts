import { compareBytes, makeObject, type Env, type Value, TimeSlice } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { KvEntry } from '@themisdb/kv';
import type { Uuid } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import { isPersistent, persistentIndex } from '../catalog/persistent-index.ts';
import type { IndexEntry, IndexRange, StoredRecord, TableReader } from '../contract/transaction.ts';
import { PathReader } from '../format/codec/path-reader.ts';
import { decodeBody } from '../format/codec/row-codec.ts';
import { envelopeBytes } from '../format/envelope.ts';
import { KeySpace } from '../format/keys.ts';
import { EntryEncoder, ownerOfEntry, StoredEntry, type RawEntry } from './entries.ts';
import { keyRangeOf } from './range.ts';

interface Encoders {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  encoderOf(index: IndexInfo): EntryEncoder;
}

/** Derives the entries that a stored record has in the indexes of its collection. */
export async function indexEntriesOf(
  encoders: Encoders,
  collection: CollectionInfo,
  { key, value }: KvEntry,
): Promise<{ readonly encoder: EntryEncoder; readonly entry: RawEntry }[]> {
  if (collection.indexes.length === 0) return [];
  const found = [];
  const stored = decodeBody(collection, value, envelopeBytes);
  for (const index of collection.indexes) {
    const document = index.rowFormat ? decodeBody(index.rowFormat, value, envelopeBytes) : stored;
    const encoder = encoders.encoderOf(index);
    for (const _ of encoder.precompute?.(document) ?? [])
      await TimeSlice.urgent(encoders.env).pause();
    for (const entry of encoder.entriesOf(document, ownerOfEntry(key)))
      found.push({ encoder, entry });
  }
  return found;
}

/** Whether each entry of an index consists of plain attributes of its record, and a record has at most one. */
export function hasPlainEntries(index: IndexInfo): boolean {
  return (
    isPersistent(index) &&
    index.rowFormat === undefined &&
    [...index.paths, ...index.storedPaths].every(
      ({ steps, expandAfter }) => steps.length > 0 && expandAfter === undefined,
    )
  );
}

const fetchedRowsMax = 100;

/** Returns the entries that some entities have in a range of such an index, in its order. It reads their records instead. */
export async function entriesIn(
  collection: CollectionInfo,
  index: IndexInfo,
  range: IndexRange,
  uuids: readonly Uuid[],
  reader: Pick<TableReader, 'getMany'>,
): Promise<IndexEntry[]> {
  const entries: StoredEntry[] = [];
  for (let start = 0; start < uuids.length; start += fetchedRowsMax) {
    const records = await reader.getMany(uuids.slice(start, start + fetchedRowsMax));
    for (const { entry } of entriesOfRecords(collection, index, range, records))
      entries.push(entry);
  }
  return entries.sort((a, b) => compareBytes(a.key, b.key));
}

/** Like `entriesIn`, for records that are at hand. */
export function entriesOfRecords(
  collection: CollectionInfo,
  index: IndexInfo,
  range: IndexRange,
  records: readonly (StoredRecord | undefined)[],
): { readonly entry: StoredEntry; readonly record: StoredRecord }[] {
  const keys = new KeySpace(0);
  const encoder = new EntryEncoder(keys, index, persistentIndex);
  const { gte, lt } = keyRangeOf(encoder, range);
  const names = encoder.attributes!;
  const reader = new PathReader(names.map((name) => ({ steps: [name] })));
  const values: Value[] = [];
  const found = [];
  for (const record of records) {
    if (record === undefined) continue;
    record.readPaths(reader, values);
    const document = makeObject();
    for (const [i, name] of names.entries()) document[name] = values[i]!;
    const owner = ownerOfEntry(
      keys.record(collection.id, tokenOf(collection, record.uuid), record.uuid),
    );
    for (const { key, value } of encoder.entriesOf(document, owner))
      if (compareBytes(gte, key) <= 0 && compareBytes(key, lt) < 0)
        found.push({ entry: new StoredEntry(index, key, value.slice()), record });
  }
  return found.sort((a, b) => compareBytes(a.entry.key, b.entry.key));
}
