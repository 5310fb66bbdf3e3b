import { crc32c, utf8Decode, utf8Encode, ByteReader, ByteWriter, ShortBytes } from '@themisdb/base';
import type { PackedEntries } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { ConfState } from '@themisdb/raft';
import type { StateEntry } from '@themisdb/storage';
import { decodeConfState, encodeConfState } from './conf-state.ts';

/**
 * A snapshot is sent and stored as a sequence of chunks. Each is `[crc32c u32][kind u8]`, followed by:
 *
 * - kind 3, the first chunk of every fetch: id, index, term, membership;
 * - kind 1: length-prefixed keys and values;
 * - kind 2, the last chunk: the total number of entries.
 */
const kind = { entries: 1, end: 2, head: 3 } as const;
export const chunkBytesDefault: number = 1024 * 1024;

export interface SnapshotHead {
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
}

export type Chunk =
  | { readonly type: 'head'; readonly head: SnapshotHead }
  | { readonly type: 'entries'; readonly entries: readonly StateEntry[] }
  | { readonly type: 'end'; readonly count: number };

export function encodeChunk(entries: readonly StateEntry[]): Uint8Array {
  const out = new ByteWriter(4096);
  out.u32(0);
  out.u8(kind.entries);
  for (const { key, value } of entries) {
    out.sized(key);
    out.sized(value);
  }
  return sealed(out);
}

/** Like `encodeChunk`, for entries that the engine has already packed. */
export function encodePacked({ bytes }: PackedEntries): Uint8Array {
  const out = new ByteWriter(bytes.length + 5);
  out.u32(0);
  out.u8(kind.entries);
  out.raw(bytes);
  return sealed(out);
}

export function encodeHead({ id, index, term, confState }: SnapshotHead): Uint8Array {
  const out = new ByteWriter(128);
  out.u32(0);
  out.u8(kind.head);
  out.sized(utf8Encode(id));
  out.varint(index);
  out.varint(term);
  out.sized(encodeConfState(confState));
  return sealed(out);
}

export function encodeEnd(count: number): Uint8Array {
  const out = new ByteWriter(16);
  out.u32(0);
  out.u8(kind.end);
  out.varint(count);
  return sealed(out);
}

/** Decodes a chunk. Entries are views into `bytes`. @throws DATA_CORRUPT if the checksum does not match. */
export function decodeChunk(bytes: Uint8Array): Chunk {
  if (bytes.length < 5 || new ByteReader(bytes).u32() !== crc32c(bytes, 4)) throw corrupt();
  const reader = new ByteReader(bytes.subarray(4));
  try {
    const found = reader.u8();
    if (found === kind.end) return { type: 'end', count: reader.varint() };
    if (found === kind.head) return { type: 'head', head: readHead(reader) };
    if (found !== kind.entries) throw corrupt();
    const entries: StateEntry[] = [];
    while (!reader.isAtEnd) entries.push({ key: reader.sized(), value: reader.sized() });
    return { type: 'entries', entries };
  } catch (error) {
    if (error instanceof ShortBytes) throw corrupt();
    throw error;
  }
}

function readHead(reader: ByteReader): SnapshotHead {
  const id = utf8Decode(reader.sized());
  const [index, term] = [reader.varint(), reader.varint()];
  return { id, index, term, confState: decodeConfState(reader.sized()) };
}

function sealed(out: ByteWriter): Uint8Array {
  const bytes = out.subarray();
  const crc = crc32c(bytes, 4);
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(0, crc);
  return bytes;
}

function corrupt(): Error {
  return themisError('DATA_CORRUPT', { message: 'a chunk of a snapshot failed its checksum' });
}
