import { assert, compareBytes } from '@themisdb/base';
import type { KvEntry } from '@themisdb/kv';
import type { CollectionInfo } from '../contract/catalog.ts';
import { recordKeyBytes } from '../format/keys.ts';
import { CommittedRecord } from '../format/record.ts';

const pageHeaderBytes = 400;

/**
 * All records in [gte, lt) as of log index `index`, in one buffer. Each row
 * consists of the record key and the envelope.
 */
export class RecordPage {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly index: number;
  readonly #bytes: Uint8Array;
  /** The offset of each row, and the end of the last one. */
  readonly #starts: Uint32Array;

  constructor(
    range: { readonly gte: Uint8Array; readonly lt: Uint8Array },
    index: number,
    rows: { readonly bytes: Uint8Array; readonly starts: Uint32Array },
  ) {
    assert(rows.starts.at(-1) === rows.bytes.length, 'a page ends with its last row');
    this.gte = range.gte;
    this.lt = range.lt;
    this.index = index;
    this.#bytes = rows.bytes;
    this.#starts = rows.starts;
  }

  /** Memory taken, roughly. */
  get byteLength(): number {
    return this.#bytes.length + this.#starts.byteLength + pageHeaderBytes;
  }

  get rows(): number {
    return this.#starts.length - 1;
  }

  /** Returns the records whose keys are at or after `from`. */
  records(collection: CollectionInfo, from: Uint8Array): CommittedRecord[] {
    const out: CommittedRecord[] = [];
    const bytes = this.#bytes;
    const starts = this.#starts;
    const first = compareBytes(from, this.gte) <= 0 ? 0 : this.#firstFrom(from);
    for (let i = first; i < this.rows; i++) {
      const start = starts[i]!;
      const body = start + recordKeyBytes;
      out.push(new CommittedRecord(collection, bytes, bytes, start, body, starts[i + 1]!));
    }
    return out;
  }

  #firstFrom(key: Uint8Array): number {
    for (let i = 0; i < this.rows; i++) {
      const start = this.#starts[i]!;
      if (compareBytes(this.#bytes.subarray(start, start + recordKeyBytes), key) >= 0) return i;
    }
    return this.rows;
  }
}

/** Returns the memory that a page with these entries would take. */
export function pageBytesOf(entries: readonly KvEntry[]): number {
  return entries.reduce(
    (sum, { value }) => sum + recordKeyBytes + value.length + 4,
    pageHeaderBytes + 4,
  );
}

/** Copies entries into the buffer of a page. */
export function packRows(entries: readonly KvEntry[]): {
  readonly bytes: Uint8Array;
  readonly starts: Uint32Array;
} {
  let length = 0;
  for (const { value } of entries) length += recordKeyBytes + value.length;
  const bytes = new Uint8Array(length);
  const starts = new Uint32Array(entries.length + 1);
  let at = 0;
  for (let i = 0; i < entries.length; i++) {
    const { key, value } = entries[i]!;
    assert(key.length === recordKeyBytes, 'a page holds records');
    starts[i] = at;
    bytes.set(key, at);
    bytes.set(value, at + recordKeyBytes);
    at += recordKeyBytes + value.length;
  }
  starts[entries.length] = at;
  return { bytes, starts };
}
