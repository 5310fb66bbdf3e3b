import { checksumOf, verifyRun } from '@themisdb/kv';
import type { SentRun } from '@themisdb/storage';
import { ByteReader, ByteWriter, ShortBytes, utf8Decode, utf8Encode, viewOf } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ConfState } from '@themisdb/raft';
import { decodeConfState, encodeConfState } from '../contract/conf-state.ts';

/**
 * A snapshot is sent and stored as a sequence of chunks. Each is `[CRC-32 u32][end of its bytes u32][kind u8]`, followed by:
 *
 * - kind 3, the first chunk of every fetch: id, index, term, membership;
 * - kind 1: the share that has been sent in millionths (0 if unknown), the position, the prefix of a region,
 *   an optional header, and a run file with entries of that region. The CRC ends before the file, which has its own;
 * - kind 2, the last chunk: the number of entries in this fetch.
 */
const kind = { run: 1, end: 2, head: 3 } as const;
const sealBytes = 8;

export interface SnapshotHead {
  readonly id: string;
  readonly index: number;
  readonly term: number;
  readonly confState: ConfState;
}

export type Chunk =
  | { readonly type: 'head'; readonly head: SnapshotHead }
  | { readonly type: 'run'; readonly run: SentRun }
  | { readonly type: 'end'; readonly count: number };

export function encodeChunk({ position, region, header, file, share = 0 }: SentRun): Uint8Array {
  const out = new ByteWriter(file.length + position.length + 128);
  out.u64(0n);
  out.u8(kind.run);
  out.varint(Math.round(1e6 * share));
  out.sized(position);
  out.sized(region);
  out.optional(header);
  sealed(out);
  out.raw(file);
  return out.subarray();
}

export function encodeHead({ id, index, term, confState }: SnapshotHead): Uint8Array {
  const out = new ByteWriter(128);
  out.u64(0n);
  out.u8(kind.head);
  out.sized(utf8Encode(id));
  out.varint(index);
  out.varint(term);
  out.sized(encodeConfState(confState));
  return sealed(out);
}

export function encodeEnd(count: number): Uint8Array {
  const out = new ByteWriter(16);
  out.u64(0n);
  out.u8(kind.end);
  out.varint(count);
  return sealed(out);
}

/** Decodes a chunk, and verifies its run file. @throws DATA_CORRUPT */
export async function verifiedChunk(bytes: Uint8Array, pause: () => Promise<void>): Promise<Chunk> {
  const chunk = decodeChunk(bytes);
  if (chunk.type === 'run') await verifyRun(chunk.run.file, pause);
  return chunk;
}

/** Decodes a chunk. A run file is an unverified view into `bytes`. @throws DATA_CORRUPT */
export function decodeChunk(bytes: Uint8Array): Chunk {
  if (bytes.length <= sealBytes) throw corrupt();
  const view = viewOf(bytes);
  const end = view.getUint32(4);
  if (end <= sealBytes || view.getUint32(0) !== checksumOf(bytes, 4, end, 0)) throw corrupt();
  const reader = new ByteReader(bytes.subarray(sealBytes));
  try {
    const found = reader.u8();
    if (found === kind.end) return { type: 'end', count: reader.varint() };
    if (found === kind.head) return { type: 'head', head: readHead(reader) };
    if (found !== kind.run) throw corrupt();
    const share = reader.varint() / 1e6 || undefined;
    return {
      type: 'run',
      run: {
        share,
        position: reader.sized(),
        region: reader.sized(),
        header: reader.optional(),
        file: reader.raw(reader.left),
      },
    };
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
  const view = viewOf(bytes);
  view.setUint32(4, bytes.length);
  view.setUint32(0, checksumOf(bytes, 4, bytes.length, 0));
  return bytes;
}

function corrupt(): Error {
  return themisError('DATA_CORRUPT', { message: 'a chunk of a snapshot failed its checksum' });
}
