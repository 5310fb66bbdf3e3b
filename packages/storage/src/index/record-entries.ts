import type { Env } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { KvEntry } from '@themisdb/kv';
import { decodeBody } from '../format/codec/row-codec.ts';
import { envelopeBytes } from '../format/envelope.ts';
import { ownerOfEntry, type EntryEncoder, type RawEntry } from './entries.ts';

interface Encoders {
  readonly env: Pick<Env, 'timers'>;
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
    for (const _ of encoder.precompute?.(document) ?? []) await encoders.env.timers.yield();
    for (const entry of encoder.entriesOf(document, ownerOfEntry(key)))
      found.push({ encoder, entry });
  }
  return found;
}
